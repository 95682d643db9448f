package dircache

import (
	"os"
	"strconv"
	"strings"
	"testing"
)

// FuzzMarker checks that the marker alone decides whether an entry is complete, and gives its size.
func FuzzMarker(f *testing.F) {
	f.Add("12\n", `{"label":"a","files":2}`)
	f.Add("0", "{")
	f.Add("-1", "null")

	f.Fuzz(func(t *testing.T, marker, facts string) {
		e := &entry{dir: t.TempDir()}
		if err := os.WriteFile(e.marker(), []byte(marker), 0o600); err != nil {
			t.Fatal(err)
		}
		complete := e.read()

		if err := os.WriteFile(e.aboutFile(), []byte(facts), 0o600); err != nil {
			t.Fatal(err)
		}
		if e.read() != complete {
			t.Errorf("%q changes whether the entry is complete", facts)
		}

		isStated := e.size.bytes >= 0 && strings.Contains(marker, strconv.FormatInt(e.size.bytes, 10))
		if complete && !isStated {
			t.Errorf("%q gives %d bytes", marker, e.size.bytes)
		}
	})
}
