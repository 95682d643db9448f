package holdings

import (
	"fmt"
	"strings"
	"testing"
)

func key(n int) Key { return KeyOf(fmt.Sprintf("%032x%032x", n, 0)) }

func TestLatestHoldersStay(t *testing.T) {
	var table Table
	for _, node := range "abcdefghijd" {
		table.Note(key(1), string(node))
	}
	table.Forget(key(1), "h")

	if got, want := strings.Join(table.Holders(key(1)), ""), "djigfec"; got != want {
		t.Errorf("Holders = %q, want %q", got, want)
	}
}

func TestTableForgetsTheOldestContents(t *testing.T) {
	const noted = 2*MinContents + 10

	var table Table
	for n := range noted {
		table.Note(key(n), "a")
	}

	if got := table.Holders(key(1)); got != nil {
		t.Errorf("Holders of an old content = %q, want none", got)
	}
	if got := table.Holders(key(noted - MinContents)); len(got) != 1 {
		t.Errorf("Holders of a recent content = %q, want one", got)
	}
}
