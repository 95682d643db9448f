package submit

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestOutputIsExactWithRetry(t *testing.T) {
	var o Options
	o.RunOptions.Retry = 2
	if !o.printFormat(false, false).IsExact {
		t.Error("with -retry, the output of a lost attempt isn't replaced")
	}
}

func TestProgressIsOneLineOnATerminal(t *testing.T) {
	const erase, line, other = "\r\x1b[K", "scagent: sending an input: ", "scagent: waiting: other\n"
	sending := func(detail string) *api.StreamEvent {
		progress := &tasks.Progress{Code: tasks.ProgressInput, Detail: detail}
		return &api.StreamEvent{Type: api.StreamNotice, Text: phrase.ProgressText + detail, Progress: progress}
	}
	notices := []*api.StreamEvent{sending("1"), sending("2"), {Type: api.StreamNotice, Text: "waiting: other"}, sending("3"), sending("")}

	for _, c := range []struct {
		name, before, want string
		env                cmdutil.Env
	}{
		{"terminal", "", line + "1" + erase + line + "2" + erase + other + line + "3" + erase, cmdutil.Env{ErrTerminal: true}},
		{"after an unfinished line", "50%", "50%" + other + line + "3" + erase, cmdutil.Env{ErrTerminal: true}},
		{"file", "", other, cmdutil.Env{}},
		{"quiet", "", "", cmdutil.Env{ErrTerminal: true, Quiet: true}},
	} {
		var screen strings.Builder
		c.env.Stdout, c.env.Stderr, c.env.Getenv = &screen, &screen, func(string) string { return "" }
		f := &follower{Sender: &sender.Sender{Env: &c.env, Out: follow.NewStreams(&c.env)}, labels: label.NewWorkers(&api.Submitted{})}
		f.Out.WriterOf(follow.Stderr).WriteString(c.before)
		for _, e := range notices {
			f.inspect(e)
		}
		if f.Out.Flush(); screen.String() != c.want {
			t.Errorf("%s: the output is %q, want %q", c.name, screen.String(), c.want)
		}
	}
}
