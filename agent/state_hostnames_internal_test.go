package agent

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/scagent/scagent/agent/home"
)

func TestDistanceOfStateDirectories(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		edit func(*hostID)
		want int
	}{
		"this host":                            {func(*hostID) {}, 0},
		"this host name, on another machine":   {func(h *hostID) { h.Machine = "another" }, 1},
		"this machine, by an earlier version":  {func(h *hostID) { h.Name = "" }, 2},
		"another host name on another machine": {func(h *hostID) { h.Name, h.Machine = "another", "another" }, 3},
	} {
		dir := t.TempDir()
		h := hostIDOf(dir)
		c.edit(&h)
		b, err := json.Marshal(h)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, "host"), b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := distance(dir); got != c.want {
			t.Errorf("%s: the distance is %d, want %d", name, got, c.want)
		}
	}
}

func TestHostThatReturnsToEarlierNameKeepsItsDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	last := hostIDOf(dir)
	last.Name = "elsewhere"

	for file, content := range map[string]any{hostFile: last, namesFile: hostNames{Names: []string{hostName(1), last.Name}}} {
		if err := home.WriteJSON(filepath.Join(dir, file), content); err != nil {
			t.Fatal(err)
		}
	}

	if got := distance(dir); got != 0 {
		t.Errorf("the distance is %d, want 0", got)
	}
}

func TestFirstAndRecentNamesOfHostStay(t *testing.T) {
	t.Parallel()
	var h hostNames
	for i := range 2 * maxNames {
		h.add(strconv.Itoa(i))
		h.add("home")
	}

	if len(h.Names) != maxNames || h.Names[0] != "0" || slices.Index(h.Names, "home") != maxNames-1 {
		t.Errorf("the names are %q, want %d from the first to the last used", h.Names, maxNames)
	}
}
