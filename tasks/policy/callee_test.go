package policy

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestCalleeFollowsRulesOfCommands(t *testing.T) {
	for _, c := range []struct {
		policy, url string
		allowed     bool
	}{
		{`{"kinds": ["command"]}`, "", true},
		{`{"kinds": ["file", "git", "js"]}`, "", false},
		{`{"kinds": ["command"]}`, "u/r", false},
		{`{"kinds": ["command", "git"]}`, "u/r", true},
		{`{"images": "require"}`, "", false},
	} {
		p, err := Parse([]byte(c.policy))
		if err != nil {
			t.Fatal(err)
		}

		for _, kind := range []tasks.Kind{tasks.Python, tasks.Node} {
			if err := p.Check(&tasks.Task{Kind: kind, URL: c.url}); (err == nil) != c.allowed {
				t.Errorf("%s: Check(%s in %q) = %v, want allowed: %t", c.policy, kind, c.url, err, c.allowed)
			}
		}
	}
}
