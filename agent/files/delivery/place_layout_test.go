package delivery

import (
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/agent/files/delivery/decide"
)

func TestPlaceStaysBelowChosenOutputDirectory(t *testing.T) {
	for _, test := range []struct {
		dirIsChosen     bool
		at              string
		here, elsewhere string // empty: an error
	}{
		{false, "a/b", "a/b", "a/b"},
		{false, "../b", "../b", ""},
		{false, "/etc/b", "/etc/b", ""},
		{true, "/etc/b", "etc/b", "etc/b"},
		{true, "../../b", "b", "b"},
		{true, "a/../../b", "b", "b"},
	} {
		for here, want := range map[bool]string{true: test.here, false: test.elsewhere} {
			r := newReceiver(t, Config{Purpose: decide.Fetching, DirIsChosen: test.dirIsChosen, Job: Job{IsFromHere: here}})

			got, err := r.allow(filepath.FromSlash(test.at))
			if got != filepath.FromSlash(want) || (err != nil) != (want == "") {
				t.Errorf("%+v, here=%t: the place is %q, %v; want %q", test, here, got, err, want)
			}
		}
	}
}
