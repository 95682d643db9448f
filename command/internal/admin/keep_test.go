package admin

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
)

func TestTerminalShowsWhatKeepersLackOnlyIfOneIsBehind(t *testing.T) {
	for _, c := range []struct {
		lacks      string
		isTerminal bool
		want       string
	}{
		{"", true, "NAME STATE k1 leader"},
		{"3 files", true, "NAME STATE SINCE LACKS k1 leader - 3 files"},
		{"", false, "NAME STATE SINCE LACKS k1 leader - nothing"},
	} {
		table := formatKeepers([]api.Keeper{{Name: "k1", State: api.KeeperLeader, Lacks: c.lacks}}, c.isTerminal)
		if got := strings.Join(strings.Fields(table), " "); got != c.want {
			t.Errorf("on a terminal: %t; the table is %q, want %q", c.isTerminal, got, c.want)
		}
	}
}
