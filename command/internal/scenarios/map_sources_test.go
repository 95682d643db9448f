//go:build integration

package scenarios

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

// GNU parallel 20221122 gives the same results, except for a{4}, {} after -I, and blanks around names.
func TestSourceCombinations(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for name, text := range map[string]string{"abc": "a\nb\nc\n", "12": "1\n2\n", "empty": "", "tsv": "n\tw\n1\tx\n", "csv": "name, size\nx y.txt,1\nd/z.tar.gz ,20\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ args, want string }{
		{"echo ::: a b ::: 1 2", "echo a 1|echo a 2|echo b 1|echo b 2|"},
		{"echo {2}{1} {} ::: a b ::: 1 2 ::: x", "echo 1a a 1 x|echo 2a a 2 x|echo 1b b 1 x|echo 2b b 2 x|"},
		{"echo ::: a b c :::+ 1 2 3 ::: X Y :::+ 11 22", "echo a 1 X 11|echo a 1 Y 22|echo b 2 X 11|echo b 2 Y 22|echo c 3 X 11|echo c 3 Y 22|"},
		{"echo ::: a b c :::+ 1 2", "echo a 1|echo b 2|"},
		{"echo ::: a :::+ 1 2", "echo a 1|"},
		{"echo :::: abc", "echo a|echo b|echo c|"},
		{"echo :::: abc 12", "echo a 1|echo a 2|echo b 1|echo b 2|echo c 1|echo c 2|"},
		{"echo :::: abc ::::+ 12", "echo a 1|echo b 2|"},
		{"-a abc -a 12 echo", "echo a 1|echo a 2|echo b 1|echo b 2|echo c 1|echo c 2|"},
		{"-a 12 echo ::: x", "echo 1 x|echo 2 x|"},
		{"echo :::: 12 - ::: x", "echo 1 in1 x|echo 1 in2 x|echo 2 in1 x|echo 2 in2 x|"},
		{"echo {1.} {2/} {2//} {2/.} {#} ::: a.b ::: c/d.e f", "echo a d.e c d 1|echo a f . f 2|"},
		{"grep -E a{4} {} ::: x", "grep -E 'a{4}' x|"},
		{"grep -E a{4} {2} ::: x ::: y", "grep -E 'a{4}' y|"},
		{"-colsep , -header echo {size} {name.} {name/} {1//} :::: csv", "echo 1 'x y' 'x y.txt' .|echo 20 d/z.tar z.tar.gz d|"},
		{"-header echo {n} {w} ::: n 1 2 ::: w x", "echo 1 x|echo 2 x|"},
		{"-colsep - echo {4} {3} {2} {1} ::: A-B C-D ::: e-f g-h", "echo f e B A|echo h g B A|echo f e D C|echo h g D C|"},
		{"-colsep , echo {} ::: a,b c,d", "echo a b|echo c d|"},
		{"-header echo {w}{1} :::: tsv", "echo x1|"},
		{"-colsep , echo {1} {2} {3} ::: a,,c d,e f", "echo a '' c|echo d e|echo f|"},
		{"-N2 echo {2} {1} ::: a b c", "echo b a|echo c|"},
		{"-N 2 echo ::: a b c", "echo a b|echo c|"},
		{"-N0 echo x ::: a b", "echo x|echo x|"},
		{"-N2 echo ::: a b ::: 1 2", "echo a 1 a 2|echo b 1 b 2|"},
		{"-I ,, awk {} ,, x,, ::: a", "awk '{}' a xa|"},
		{"-I [] echo [.] [/] {} [] ::: d/a.b", "echo d/a a.b '{}' d/a.b|"},
	} {
		if got, said := cmdtest.DryRunOf(t, strings.NewReader("in1\nin2\n"), strings.Fields(c.args)...); got != strings.ReplaceAll(c.want, "|", "\n") || said != "" {
			t.Errorf("map %s prints\n%swant\n%s%s", c.args, got, strings.ReplaceAll(c.want, "|", "\n"), said)
		}
	}
}

func TestTerminalAsSourceIsAnnounced(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ args, want string }{
		{"gzip a.log", "scagent: note: reading inputs from the terminal, one per line, until Ctrl-D\nscagent: hint: to give inputs on the command line, put them after :::\n"},
		{"gzip ::: a.log", ""},
		{"-array 1-2 gzip", ""},
	} {
		con := cmdtest.NewConsole("")
		con.InTerminal = true
		command.Run(&con.Env, append([]string{"map", "-dry-run"}, strings.Fields(c.args)...))
		if con.Err.String() != c.want {
			t.Errorf("map %s says %q, want %q", c.args, con.Err.String(), c.want)
		}
	}
}

func TestEachValueIsQuotedInShell(t *testing.T) {
	t.Parallel()
	got, said := cmdtest.DryRunOf(t, nil, "-shell", "echo {} >{2}", ":::", "a b", ":::", "c'd")
	if want := "echo 'a b' 'c'\\''d' >'c'\\''d'\n"; got != want || said != "" {
		t.Errorf("the line is %s, want %s%s", got, want, said)
	}
}

func TestEndlessFirstSource(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	r, w := io.Pipe()
	defer r.Close()
	go func() {
		for i := 0; ; i++ {
			if _, err := fmt.Fprintln(w, i); err != nil {
				return
			}
		}
	}()
	con := cmdtest.NewConsole("")
	con.Stdin = r
	status := command.Run(&con.Env, []string{"map", "-q", "-addr", addr, "-halt", "now,success=5", "show", "::::", "-", ":::", "a", "b"})
	if out := con.Out.String(); status != 0 || strings.Count(out, "\n") < 5 {
		t.Errorf("status = %d, want 0 after 5 tasks: %s%s", status, out, con.Err.String())
	}
}

func TestEmptySource(t *testing.T) {
	t.Parallel()
	for args, name := range map[string]string{
		"x ::: a b :::: - ::: c": "standard input", "x ::: a b :::": "the command line", "x :::: - ::: a": "standard input", "x ::: a ::::+ -": "standard input",
	} {
		out, said := cmdtest.DryRunOf(t, strings.NewReader(""), strings.Fields(args)...)
		if want := "scagent: warning: " + name + " has no inputs, so there is nothing to combine\n"; out != "" || said != want {
			t.Errorf("map %s prints %q and says %q, want %q", args, out, said, want)
		}
	}
}

func TestUnevenColumnsWarning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ args, stdin, out, said string }{
		{"-colsep , echo {2} {}", "a,b\nd,e,f\ng,h,i", "echo b a b\necho e d e f\necho h g h i\n",
			"scagent: warning: standard input: the row starting with \"d\" has 3 columns, more than the first row\nscagent: note: only {} includes the extra columns\n"},
		{"-header echo {a}", "", "", "scagent: error: standard input is empty, but -header expects column names in its first input\n"},
		{"-header -func f {b}", "a\n1\n", "", "scagent: warning: {b} isn't a column, so it's left unchanged (columns: \"a\")\n" +
			"scagent: error: argument 1 (\"{b}\") isn't valid JSON or a placeholder\nscagent: hint: put ::: before the inputs\n"},
	} {
		if out, said := cmdtest.DryRunOf(t, strings.NewReader(c.stdin), strings.Fields(c.args)...); out != c.out || said != c.said {
			t.Errorf("map %s prints %q and says %q, want %q and %q", c.args, out, said, c.out, c.said)
		}
	}
}
