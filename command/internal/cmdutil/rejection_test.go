package cmdutil

import (
	"strings"
	"testing"
)

func TestInTermsOfFlags(t *testing.T) {
	for _, c := range []struct{ args, text, want string }{
		{"-every x", `invalid options: every "0 25": expected a duration`, `invalid -every "0 25": expected a duration`},
		{"--at=10pm", `invalid options: at is "10pm": expected a time`, `invalid -at "10pm": expected a time`},
		{"-retry -1", "invalid options: retry is -1, expected 0 to 1000", "invalid -retry -1: expected 0 to 1000"},
		{"-slots 99999", "invalid options: slots is 99999; want 1 to 65536", "invalid -slots 99999: expected 1 to 65536"},
		{"-task f", "invalid options: retry is -1, expected 0 to 1000", "retry is -1, expected 0 to 1000"},
		{"-force", "invalid target: -force works only for named workers", "-force works only for named workers"},
		{"", "input 2: invalid task: argv[0] is empty", "input 2: invalid task: argv[0] is empty"},
		{"", "invalid task", "invalid task"},
	} {
		if got := InTermsOfFlags(c.text, strings.Fields(c.args)); got != c.want {
			t.Errorf("with %q, %q becomes %q, want %q", c.args, c.text, got, c.want)
		}
	}
}
