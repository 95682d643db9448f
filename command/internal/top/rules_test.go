package top

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// The tests of the web page read the same cases.
func TestRulesAreThoseOfThePage(t *testing.T) {
	b, err := os.ReadFile("../../../agent/ui/testdata/rules.json")
	if err != nil {
		t.Fatal(err)
	}
	var cases struct {
		Members []struct {
			Note, Level string
			Member      api.Member
		}
		Runs []struct {
			State tasks.State
			Level string
			Run   api.RunSummary
		}
	}
	if err := json.Unmarshal(b, &cases); err != nil || len(cases.Members) == 0 || len(cases.Runs) == 0 {
		t.Fatalf("the cases are %+v, %v", cases, err)
	}
	levels := map[tcell.Style]string{styleBad: "bad", styleWarn: "warn"}
	for _, c := range cases.Members {
		if m := memberOf(&c.Member); m.note != c.Note || levels[m.style()] != c.Level {
			t.Errorf("the member has %q at level %q, want %q at level %q", m.note, levels[m.style()], c.Note, c.Level)
		}
	}
	for _, c := range cases.Runs {
		if r := (&run{RunSummary: &c.Run, state: StateOf(&c.Run)}); r.state != c.State || levels[r.style()] != c.Level {
			t.Errorf("%+v is %s at level %q, want %s at level %q", c.Run, r.state, levels[r.style()], c.State, c.Level)
		}
	}
}
