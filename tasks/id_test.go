package tasks_test

import (
	"errors"
	"strings"
	"testing"

	. "github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
)

func TestEndingMatchesIDsByText(t *testing.T) {
	s, err := taskid.NewGenerator("abcdefgh")
	if err != nil {
		t.Fatal(err)
	}
	id := s.Next()
	if id.Short() != id.String()[18:] {
		t.Errorf("Short of %s = %s", id, id.Short())
	}
	for n := MinEnding; n <= 26; n++ {
		text := id.String()[26-n:]
		e, err := ParseEnding(strings.ToUpper(text))
		if err != nil || !e.Of(id) || e.String() != text {
			t.Fatalf("ParseEnding(%q) = %v, %v; want one of %s", text, e, err, id)
		}
		for range 1000 {
			other := s.Next()
			if e.Of(other) != strings.HasSuffix(other.String(), text) {
				t.Fatalf("Of(%s) = %t, ending %s", other, e.Of(other), text)
			}
		}
	}
	for _, bad := range []string{"", "abc", "abc1", "abcé", "aaaa\n", "aaab", strings.Repeat("a", 27)} {
		if _, err := ParseEnding(bad); !errors.Is(err, ErrBadID) {
			t.Errorf("ParseEnding(%q) = %v, want ErrBadID", bad, err)
		}
	}
}
