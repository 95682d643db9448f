package command

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestProgressIsOneLineOnATerminal(t *testing.T) {
	const erase, line, other = "\r\x1b[K", "scagent: sending an input: ", "scagent: other\n"
	for _, c := range []struct {
		name, before, want string
		env                Env
	}{
		{"terminal", "", line + "1" + erase + line + "2" + erase + other + line + "3" + erase, Env{ErrTerminal: true}},
		{"after an unfinished line", "50%", "50%" + other + line + "3" + erase, Env{ErrTerminal: true}},
		{"file", "", other, Env{}},
		{"quiet", "", "", Env{ErrTerminal: true, quiet: true}},
	} {
		var screen strings.Builder
		c.env.Stdout, c.env.Stderr, c.env.Getenv = &screen, &screen, func(string) string { return "" }
		f := &follower{sender: &sender{env: &c.env, out: newStreams(&c.env)}, labels: newLabels(&api.Submitted{})}
		f.out.writerOf(stderr).WriteString(c.before)
		for _, text := range []string{tasks.ProgressText + "1", tasks.ProgressText + "2", "other", tasks.ProgressText + "3", tasks.ProgressText} {
			f.event(t.Context(), &api.StreamEvent{Type: api.StreamNotice, Text: text})
		}
		if f.out.flush(); screen.String() != c.want {
			t.Errorf("%s: the output is %q, want %q", c.name, screen.String(), c.want)
		}
	}
}
