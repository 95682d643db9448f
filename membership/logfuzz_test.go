package membership

import (
	"strings"
	"testing"
)

// FuzzGossipLevel checks that the text of a line, which quotes remote input, cannot change its level.
func FuzzGossipLevel(f *testing.F) {
	f.Add("[ERR] memberlist: [DEBUG] ")

	f.Fuzz(func(t *testing.T, text string) {
		for tag, want := range gossipLevels {
			if level, rest := cutGossipLevel(tag + " " + text); level != want || rest != strings.TrimSpace(text) {
				t.Errorf("%s %q gives %v, %q", tag, text, level, rest)
			}
		}
	})
}
