package jobcmd

import (
	"fmt"
	"strings"
	"testing"
)

// FuzzAttempt checks that an accepted number keeps its value, and that a rejected one changes nothing.
func FuzzAttempt(f *testing.F) {
	for _, s := range []string{"1", "010", "0", "-1", "4294967297"} {
		f.Add(s)
	}

	f.Fuzz(func(t *testing.T, s string) {
		o := LogsOptions{attempt: 7}
		want := "7"
		if err := o.setAttempt(s); err == nil {
			want = strings.TrimLeft(s, "0")
		}
		if fmt.Sprint(o.attempt) != want {
			t.Errorf("%q gives attempt %d, want %q", s, o.attempt, want)
		}
	})
}
