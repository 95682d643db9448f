package tasks_test

import (
	"errors"
	"strings"
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestIDNamesItsOwnerAndSortsByTime(t *testing.T) {
	const node = "abcdefgh234567abcdefgh2345"
	ids, err := NewIDs(node)
	if err != nil {
		t.Fatal(err)
	}
	last := ids.Next()
	for range 10_000 {
		id := ids.Next()
		if string(id[:]) <= string(last[:]) {
			t.Fatalf("%s comes after %s, want it larger", id, last)
		}
		last = id
	}
	if last.Owner() != node[:8] || !strings.HasPrefix(last.String(), node[:8]) {
		t.Errorf("owner of %s = %s, want %s", last, last.Owner(), node[:8])
	}
	back, err := ParseID(strings.ToUpper(last.String()))
	if back != last || err != nil {
		t.Errorf("ParseID(%s) = %s, %v", last, back, err)
	}
	for _, bad := range []string{"", "x", node, strings.Repeat("a", 27), strings.Repeat("1", 26)} {
		if _, err := ParseID(bad); !errors.Is(err, ErrBadID) && bad != node {
			t.Errorf("ParseID(%q) = %v, want ErrBadID", bad, err)
		}
	}
	if _, err := NewIDs("short"); err == nil {
		t.Error("NewIDs of a short id succeeded")
	}
}

func TestFollowReturnsNextID(t *testing.T) {
	ids, err := NewIDs("aaaaaaaa")
	if err != nil {
		t.Fatal(err)
	}
	next := 0
	for range 1000 {
		if a, b := ids.Next(), ids.Next(); a.Follow() == b {
			next++
		}
	}
	if next < 900 { // a new millisecond can begin in between
		t.Errorf("Follow gave the next ID %d times of 1000", next)
	}
	for _, c := range []struct{ of, want ID }{
		{ID{10: 7, 15: 0xff}, ID{10: 7, 14: 1}},
		{ID{10: 7, 11: 0xff, 12: 0xff, 13: 0xff, 14: 0xff, 15: 0xff}, ID{10: 7}}, // the time stays
	} {
		if got := c.of.Follow(); got != c.want {
			t.Errorf("Follow of %x = %x, want %x", c.of, got, c.want)
		}
	}
}

func TestEndingMatchesIDsByText(t *testing.T) {
	s, err := NewIDs("abcdefgh")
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
