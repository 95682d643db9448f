package command

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

func TestEveryCommandHasHelp(t *testing.T) {
	t.Parallel()
	for _, c := range commands() {
		for _, flag := range []string{"-h", "-help", "--help"} {
			env := cmdtest.NewConsole("")
			status := Run(&env.Env, []string{c.name, flag})
			out := env.Out.String()
			if status != 0 || env.Err.String() != "" || !strings.HasPrefix(out, "Usage: scagent "+c.name) ||
				!strings.Contains(out, "\nExit status: ") || !strings.Contains(out, "\nExample:\n") {
				t.Errorf("scagent %s %s = %d\nstdout: %s\nstderr: %s", c.name, flag, status, out, env.Err.String())
			}
			for line := range strings.SplitSeq(out, "\n") {
				if len([]rune(line)) > 120 {
					t.Errorf("scagent %s -h has a line of more than 120 characters: %s", c.name, line)
				}
			}
		}
		if c.synopsis == "" || strings.Contains(c.synopsis, "\n") {
			t.Errorf("synopsis of %s = %q, want one line", c.name, c.synopsis)
		}
	}
}

func TestRunWithoutCommandIsUsageError(t *testing.T) {
	t.Parallel()
	cmdtest.NewConsole("").Want(t, nil, 2, "", overview())
	cmdtest.NewConsole("").Want(t, []string{"-h"}, 0, overview(), "")
	cmdtest.NewConsole("").Want(t, []string{"help"}, 0, overview(), "")
}

func TestUnknownCommands(t *testing.T) {
	t.Parallel()
	for arg, want := range map[string]string{
		"sumbit":       "scagent: error: unknown command \"sumbit\"\nscagent: hint: did you mean submit?\n",
		"member":       "scagent: error: unknown command \"member\"\nscagent: hint: did you mean members?\n",
		"jobs":         "scagent: error: unknown command \"jobs\"\nscagent: hint: to list jobs: scagent tasks\n",
		"gofmt":        "scagent: error: unknown command \"gofmt\"\nscagent: hint: to run that program on a worker: scagent submit gofmt\n", // go test puts it in PATH
		"-x":           "scagent: error: unknown flag -x\nscagent: hint: put flags after the command, as in: scagent COMMAND -FLAG\n",
		"two words":    "scagent: error: unknown command \"two words\"\nscagent: hint: for a list of commands, see: scagent help\n",
		"evil\x1b[2J!": "scagent: error: unknown command \"evil\\x1b[2J!\"\nscagent: hint: for a list of commands, see: scagent help\n",
	} {
		cmdtest.NewConsole("").Want(t, []string{arg}, 2, "", want)
	}
}

func TestUsageErrorsEndWithHint(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args   string
		status int
		want   string
	}{
		{"members -wehre x", 2, "scagent: error: unknown flag -wehre\nscagent: hint: did you mean -where?\n"},
		{"members --stauts=x", 2, "scagent: error: unknown flag --stauts\nscagent: hint: did you mean -status?\n"},
		{"members -where", 2, "scagent: error: -where needs a value\nscagent: hint: for usage, see: scagent members -h\n"},
		{"members -role boss", 2, "scagent: error: invalid -role \"boss\": expected one of worker, master, tracker\nscagent: hint: for usage, see: scagent members -h\n"},
		{"members x", 2, "scagent: error: unexpected argument \"x\"\nscagent: hint: for usage, see: scagent members -h\n"},
		{"available maybe", 2, "scagent: error: expected \"on\" or \"off\"\nscagent: hint: for usage, see: scagent available -h\n"},
		{"cancel", 2, "scagent: error: missing job or task ID\nscagent: hint: use last for your latest job, or find an ID with: scagent tasks\n"},
		{"invite -for 0s", 2, "scagent: error: invalid -for 0s: expected at least 1s\nscagent: hint: for usage, see: scagent invite -h\n"},
		{"join", 2, "scagent: error: missing address or invitation\nscagent: hint: for usage, see: scagent join -h\n"},
		{"data {", 2, "scagent: error: invalid data \"{\": expected KEY=VALUE, JSON or @FILE\nscagent: hint: for usage, see: scagent data -h\n"},
		{"help targest", 2, "scagent: error: no command or help topic matches \"targest\"\nscagent: hint: did you mean targets?\n"},
		{"submit", 125, "scagent: error: nothing to run: expected a command, -shell, -file, -git, -py, -node, -js, -func or -task\nscagent: hint: for usage, see: scagent submit -h\n"},
		{"submit -xyzzy df", 125, "scagent: error: unknown flag -xyzzy\nscagent: hint: for usage, see: scagent submit -h\n"},
		{"agent -on-event a", 2, "scagent: error: invalid -on-event \"a\": expected NAME=COMMAND, such as workerAvailable=./script\nscagent: hint: for usage, see: scagent agent -h\n"},
		{"agent -on-event a*=b", 2, "scagent: error: invalid -on-event \"a*=b\": invalid event name \"a*\"\nscagent: hint: use * for one whole part, or ** at the end for one or more, as in build.* and build.**\n"},
		{"agent -hook-timeout 0s", 2, "scagent: error: invalid -hook-timeout 0s: expected more than 0\nscagent: hint: for usage, see: scagent agent -h\n"},
	} {
		cmdtest.NewConsole("").Want(t, strings.Fields(c.args), c.status, "", c.want)
	}
}

func TestHelpTopics(t *testing.T) {
	t.Parallel()
	for _, name := range topicNames() {
		text, _ := topic(name)
		cmdtest.NewConsole("").Want(t, []string{"help", name}, 0, text, "")
		for line := range strings.SplitSeq(text, "\n") {
			if len([]rune(line)) > 110 {
				t.Errorf("topic %s has a line of more than 110 characters: %s", name, line)
			}
		}
	}
	join, _ := findCommand("join")
	cmdtest.NewConsole("").Want(t, []string{"help", "join"}, 0, join.manual().String(), "")
}

func TestVersionIsPrinted(t *testing.T) {
	t.Parallel()
	for _, arg := range []string{"version", "-version", "--version", "-v"} {
		c := cmdtest.NewConsole("")
		if status := Run(&c.Env, []string{arg}); status != 0 || !strings.HasPrefix(c.Out.String(), "scagent "+agent.Version()+" (go") {
			t.Errorf("scagent %s = %d, %q", arg, status, c.Out.String())
		}
	}
}

func TestCleanEscapesControlCharacters(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"plain ünïcode 名": "plain ünïcode 名",
		"a\x1b[2Jb":       `a\x1b[2Jb`,
		"two\nlines":      `two\nlines`,
		"bad\xffutf":      `bad\xffutf`,
		"c1\u009bx":       `c1\u009bx`,
		"bidi\u202eevil":  `bidi\u202eevil`,
		"":                "",
	} {
		if got := printable.Text(in); got != want {
			t.Errorf("clean(%q) = %q, want %q", in, got, want)
		}
	}
}

func TestWordsOfSerfNameTheirEquivalent(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"tags":               "scagent data",
		"query":              "scagent submit -all",
		"keygen":             "scagent secret new",
		"agent -node=a":      "-name NAME",
		"agent -tag a=b":     "-data KEY=VALUE",
		"members -tag a=b":   "-where 'data.",
		"event -node a name": "-on NAME",
	} {
		con := cmdtest.NewConsole("")
		if status := Run(&con.Env, strings.Fields(line)); status == 0 || !strings.Contains(con.Err.String(), want) {
			t.Errorf("scagent %s = %d, %q; want an error that names %s", line, status, con.Err.String(), want)
		}
	}
}
