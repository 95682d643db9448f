//go:build integration

package scenarios

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// pack is a program that makes NAME.gz of the input NAME, and fails after that if it has
// another argument.
func pack(_ context.Context, a *execution.Attempt) tasks.Outcome {
	o := tasks.Outcome{}
	for _, in := range a.Task.Inputs {
		if in.Name == a.Task.Argv[1] {
			made := []byte("packed " + string(in.Inline) + a.Task.Env["LEVEL"])
			o.Outputs = append(o.Outputs, tasks.OutputFile{Name: in.Name + ".gz", Mode: 0o644, Content: tasks.Content{Inline: made, Size: int64(len(made))}})
		}
	}
	if len(a.Task.Argv) > 2 {
		o.Code, o.Exit = tasks.Exit, 1
	}
	return o
}

func TestMapInputFiles(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, pack)
	cmdtest.EnterDir(t, "logs/a b.log", "logs/[1]*.log", "ä/it's.log")
	args := []string{"map", "-addr", addr, "-env", "LEVEL={#}", "-in", "{}", "-out", "{}.gz", "--", "gzip", "{}", ":::", "logs/a b.log", "logs/[1]*.log", "ä/it's.log"}
	cmdtest.NewConsole("").Want(t, args, 0, "", "")
	cmdtest.WantFiles(t, map[string]string{"logs/a b.log.gz": "packed logs/a b.log1", "logs/[1]*.log.gz": "packed logs/[1]*.log2", "ä/it's.log.gz": "packed ä/it's.log3"})
	cmdtest.NewConsole("").Want(t, append([]string{"map", "-out-dir", "to"}, args[1:]...), 0, "", "")
	cmdtest.WantFiles(t, map[string]string{"to/ä/it's.log.gz": "packed ä/it's.log3"})
}

func TestMapFileNames(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, pack)
	cmdtest.EnterDir(t, "in/x:y.log")
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-in", "{}:{/}", "-out", "{/}.gz:{}.gz", "gzip", "{/}", ":::", dir + "/in/x:y.log"}, 0, "", "")
	cmdtest.WantFiles(t, map[string]string{"in/x:y.log.gz": "packed in/x:y.log"})
}

func TestInputIsAppendedUnlessPassedOtherwise(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ flags, command string }{
		{"-in {} -out {}.gz", "x d/a"},
		{"-in {}:in", "x"},
		{"-in {}:{/} -out out:{.}.new", "x"},
		{"-in {} -in {}.index:index", "x d/a"},
		{"-in part{#}:in", "x d/a"},
		{"-out out:{}.out", "x d/a"},
		{"-env INPUT={}", "x"},
		{"-env LABEL={/}", "x d/a"},
		{"-dir /srv/{}", "x"},
		{"-stdin {}", "x"},
	} {
		t.Run(c.flags, func(t *testing.T) {
			args := append([]string{"map", "-dry-run"}, strings.Fields(c.flags)...)
			cmdtest.NewConsole("").Want(t, append(args, "-q", "x", ":::", "d/a"), 0, c.command+"\n", "")
		})
	}
}

func TestMapSaysThatEnvOrDirReplacesAppendedInput(t *testing.T) {
	t.Parallel()
	const note = "scagent: note: the input isn't appended to the command, because -env or -dir uses it\nscagent: hint: if the command needs it too, add {}\n"

	for _, c := range []struct{ line, command, stderr string }{
		{"-env INPUT={} x", "x", note},
		{"-dir /srv/{} x", "x", note},
		{"-env INPUT={} x {}", "x d/a", ""},
		{"-env LABEL={/} x", "x d/a", ""},
		{"-env INPUT={} -stdin {} x", "x", ""},
		{"-in {}:in x", "x", ""},
	} {
		t.Run(c.line, func(t *testing.T) {
			args := strings.Fields("map -dry-run " + c.line + " ::: d/a")
			cmdtest.NewConsole("").Want(t, args, 0, c.command+"\n", c.stderr)
		})
	}
}

func TestMapStdinFiles(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	cmdtest.EnterDir(t, "a", "b")
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-k", "-stdin", "{}", "cat", ":::", "a", "b"}, 0, "ab", "")
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-k", "-stdin", "a", "cat", ":::", "1", "2"}, 0, "aa", "")
}

// wantMapSays runs a map that prints only messages.
func wantMapSays(t *testing.T, addr string, args []string, status int, want string) {
	t.Helper()

	con := cmdtest.NewConsole("")
	got := command.Run(&con.Env, append([]string{"map", "-addr", addr}, args...))
	if got != status || con.Out.String() != "" || withoutJobIDs(con.Err.String()) != want {
		t.Errorf("map %q = %d, prints %q and says\n%swant %d and\n%s", args, got, con.Out.String(), con.Err.String(), status, want)
	}
}

func TestFailedTaskKeepsEarlierResult(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, pack)
	cmdtest.EnterDir(t, "a", "a.gz")
	wantMapSays(t, addr, []string{"-on", "w1", "-in", "{}", "-out", "{}.gz", "gzip", "{}", "fail", ":::", "a"}, 1,
		"scagent: warning: input 1: the task failed, so its result may be incomplete, and was saved in a.gz.failed\n"+
			"scagent: error: 1 task failed on w1 with exit status 1 (input \"a\")\n"+hintsForOneFailure)
	cmdtest.WantFiles(t, map[string]string{"a.gz": "a.gz", "a.gz.failed": "packed a"})
}

func TestMapRejectsFilesOutsideWorkDirectory(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, pack)
	cmdtest.EnterDir(t, "a", "b")
	for _, c := range []struct {
		name, stderr string
		status       int
		args         []string
	}{
		{"above", "scagent: error: input 1: -in: ../a is outside the current directory, so it needs a name on the worker\nscagent: hint: use that name in the command, and give it with: -in '{}:{/}'\n",
			125, []string{"-in", "{}", "gzip", ":::", "../a"}},
		{"absolute result", "scagent: error: input 1: -out: /tmp/a.gz is outside the current directory, so it needs a name on the worker\nscagent: hint: use that name in the command, and give it with: -out '{/}.gz:{}.gz'\n",
			125, []string{"-out", "{}.gz", "gzip", ":::", "/tmp/a"}},
		{"one result twice", "scagent: error: 1 of 2 tasks failed (input \"b\"): its result x would overwrite the result of input 1\n" + hintsForOneFailure,
			1, []string{"-in", "{}", "-out", "{}.gz:x", "gzip", "{}", ":::", "a", "b"}},
		{"no such file", "scagent: error: 1 of 2 tasks failed (input \"c\"): -in: can't read c: no such file or directory\n" + hintsForOneFailure,
			1, []string{"-in", "{}", "-out", "{}.gz", "gzip", "{}", ":::", "c", "b"}},
		{"a pattern with a name", "scagent: error: invalid -out \"{}*:{}\": a pattern can match several files, so it can't have a single destination\nscagent: hint: remove the part after the colon\n",
			125, []string{"-out", "{}*:{}", "gzip", ":::", "a"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantMapSays(t, addr, c.args, c.status, c.stderr)
		})
	}
	cmdtest.WantFiles(t, map[string]string{"b.gz": "packed b", "x": "packed a"})
}

func TestHintForMissingFiles(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		a.Stderr.Write([]byte("cat: " + a.Task.Argv[1] + ": No such file or directory\n"))
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	})
	cmdtest.EnterDir(t, "d/a", "b")

	const (
		local   = " is a local file, and wasn't uploaded to the worker\nscagent: hint: "
		noShell = " wasn't expanded, because the command didn't run in a shell\nscagent: hint: run it in a shell with: "
	)
	for _, c := range []struct{ want, command string }{
		{"d/a" + local + "upload each task's file with -in {}\n", "map -k cat ::: d/a"},
		{"d/a" + local + "upload each task's file with -in d/{}\n", "map -k cat d/{} ::: a"},
		{"b" + local + "upload it with -in b\n", "map -k cat b ::: 1 2"},
		{"b" + local + "upload it with -in b\n", "submit cat b"},
		{"d/a" + local + "upload it with -in d/a:d/a\n", "submit cat d/a"},
		{"b" + local + "upload it with -in b\n", "map -json cat b ::: 1"},
		{"/var/*.gz" + noShell + "-shell 'ls /var/*.gz'\n", "submit -on w1 ls /var/*.gz"},
		{"~/c" + noShell + "-shell 'cp ~/c ~/e'\n", "submit cp ~/c ~/e"},
		{"$HOME/c" + noShell + `-shell 'cat $HOME/c '\''a.*b'\'''` + "\n", "submit cat $HOME/c a.*b"},
		{"{}/*.gz" + noShell + "-shell 'ls {}/*.gz'\n", "map ls {}/*.gz ::: /var"},
		{"-out treats a[1]/f as a pattern, so its directory wasn't created\n" + `scagent: hint: to match that exact name, use: -out 'a\[1]/f'` + "\n", "submit -relative -out a[1]/f touch a[1]/f"},
		{"", "map ls ::: /var/*.gz"},
		{"", "submit sed c s/x*/c/"},
		{"", "submit cat c"},
		{"", "submit -in b cat b"},
	} {
		con := cmdtest.NewConsole("")
		words := strings.Fields(c.command)
		command.Run(&con.Env, append([]string{words[0], "-addr", addr}, words[1:]...))
		_, got, _ := strings.Cut(con.Err.String(), "scagent: ")
		if c.want == "" && strings.Contains(got, "note: ") || c.want != "" && !strings.HasPrefix(got, "note: "+c.want) {
			t.Errorf("%s says %q, want %q", c.command, con.Err.String(), c.want)
		}
	}
}
