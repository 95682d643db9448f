package moves

import (
	"slices"
	"testing"
)

type door uint8

const (
	open door = iota
	closed
	locked
)

func (d door) String() string { return Name(d, "open", "closed") }

func TestTableRejectsMissingTransition(t *testing.T) {
	table := New("a door", map[door][]door{open: {closed}})

	want := "the table has no transition of a door from open to 2"
	if err := table.Use(open, locked); err == nil || err.Error() != want {
		t.Errorf("Use = %v, want %q", err, want)
	}
}

func TestTableListsUnusedTransitions(t *testing.T) {
	table := New("a door", map[door][]door{open: {closed}, closed: {open}})
	if err := table.Use(open, closed); err != nil {
		t.Fatal(err)
	}

	want := []string{"a door from closed to open"}
	if got := table.Unused(); !slices.Equal(got, want) {
		t.Errorf("Unused = %q, want %q", got, want)
	}
}
