package admin

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
)

func TestCacheEntriesWithoutLabelsShareARow(t *testing.T) {
	entries := []api.CacheEntry{{Kind: "input", Label: "data.csv", Bytes: 500}, {Kind: "input", Bytes: 7, InUse: true}}
	entries = append(entries, slices.Repeat([]api.CacheEntry{{Kind: "input", Bytes: 2}}, 386)...)

	rows := strings.Split(strings.TrimSpace(formatCaches([]api.HostCache{{Name: "n2", Entries: entries}}, 0)), "\n")[1:]
	want := [][2]string{{"772 B", "386 entries without names"}, {"500 B", "data.csv"}, {"7 B", "in use"}}

	matches := func(row string, w [2]string) bool { return strings.Contains(row, w[0]) && strings.Contains(row, w[1]) }
	if !slices.EqualFunc(rows, want, matches) {
		t.Errorf("the rows are %q, want %q", rows, want)
	}
}
