package taskid

import (
	"errors"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestIDNamesItsOwnerAndSortsByTime(t *testing.T) {
	const node = "abcdefgh234567abcdefgh2345"
	ids, err := NewGenerator(node)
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
	back, err := tasks.ParseID(strings.ToUpper(last.String()))
	if back != last || err != nil {
		t.Errorf("ParseID(%s) = %s, %v", last, back, err)
	}
	for _, bad := range []string{"", "x", node, strings.Repeat("a", 27), strings.Repeat("1", 26)} {
		if _, err := tasks.ParseID(bad); !errors.Is(err, tasks.ErrBadID) && bad != node {
			t.Errorf("ParseID(%q) = %v, want ErrBadID", bad, err)
		}
	}
	if _, err := NewGenerator("short"); err == nil {
		t.Error("NewGenerator of a short id succeeded")
	}
}

func TestFollowReturnsNextID(t *testing.T) {
	ids, err := NewGenerator("aaaaaaaa")
	if err != nil {
		t.Fatal(err)
	}
	next := 0
	for range 1000 {
		if a, b := ids.Next(), ids.Next(); Follow(a) == b {
			next++
		}
	}
	if next < 900 { // a new millisecond can begin in between
		t.Errorf("Follow gave the next ID %d times of 1000", next)
	}
	for _, c := range []struct{ of, want tasks.ID }{
		{tasks.ID{10: 7, 15: 0xff}, tasks.ID{10: 7, 14: 1}},
		{tasks.ID{10: 7, 11: 0xff, 12: 0xff, 13: 0xff, 14: 0xff, 15: 0xff}, tasks.ID{10: 7}}, // the time stays
	} {
		if got := Follow(c.of); got != c.want {
			t.Errorf("Follow of %x = %x, want %x", c.of, got, c.want)
		}
	}
}
