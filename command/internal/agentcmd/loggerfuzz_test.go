package agentcmd

import (
	"strings"
	"testing"
)

// FuzzCutPackage checks that the package is one word, and that no text is lost.
func FuzzCutPackage(f *testing.F) {
	f.Add("master: task failed: 1")
	f.Add("no package: here")

	f.Fuzz(func(t *testing.T, message string) {
		pkg, event := cutPackage(message)
		isUncut := pkg == "" && event == message
		isCut := pkg+": "+event == message && !strings.Contains(pkg, " ")
		if !isUncut && !isCut {
			t.Errorf("cutPackage(%q) = %q, %q", message, pkg, event)
		}
	})
}
