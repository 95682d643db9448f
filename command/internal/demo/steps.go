package demo

import (
	"runtime"
	"slices"

	"github.com/scagent/scagent/command/internal/cmdutil"
)

// step is a command line that runs on the cluster of the demo. In it, DIR is a directory with inputFiles, which is
// not the work directory of any task.
type step struct {
	what, line string
	status     int
	want       string // a regular expression for the sorted lines of standard output
}

// steps are the steps on this system.
var steps = stepsOn(runtime.GOOS)

// stepsOn returns the steps for a system. Those for Windows need only programs that come with it.
func stepsOn(goos string) []step {
	bySystem := func(unix, windows string) string { return unixOrWindows(goos, unix, windows) }

	commands := []step{
		{"wait for the workers", `submit -dry-run -expect 3 -all -func demo.words '"x"'`, 0, `NAME .*\nw1 +yes .*\nw2 +yes .*\nw3 +yes .*`},
		{"list the members", `members`, 0, `(?s)NAME.*master.*tracker.*w1.*w2.*w3.*`},
		{
			what: "a line runs in copies of my directory",
			line: `map -project -shell ` + bySystem(`'cp page.txt {}.txt'`, `'copy page.txt {}.txt >nul'`) + ` ::: a b`,
		},
		{
			what: "its files have come back, and travel with the next line",
			line: `submit -project ` + bySystem(`ls`, `-shell 'dir /b'`),
			want: `a.txt\nb.txt\npage.txt`,
		},
		{
			what: "a command on any one worker",
			line: `submit -shell ` + bySystem(`'echo hello from $SCAGENT_NODE'`, `'echo hello from %SCAGENT_NODE%'`),
			want: `hello from w[123]`,
		},
		{
			what: "a command on all workers",
			line: `submit -all -shell ` + bySystem(`'echo this is $SCAGENT_NODE'`, `'echo this is %SCAGENT_NODE%'`),
			want: `w1: this is w1\nw2: this is w2\nw3: this is w3`,
		},
		{
			what: "a command on some workers",
			line: `submit -where 'data.disk == "ssd" and facts.cpus >= 1' ` + bySystem(`-- echo ssd here`, `-shell 'echo ssd here'`),
			want: `w1: ssd here\nw2: ssd here`,
		},
		{
			what:   "a command that fails",
			line:   `submit -on w2 -shell ` + bySystem(`'echo out; echo err >&2; exit 7'`, `'echo out& echo err>&2& exit 7'`),
			status: 7,
			want:   `out`,
		},
		{
			what: "a command that is stopped when its time is up",
			line: bySystem(
				`submit -timeout 300ms -shell 'echo started; exec sleep 60'`,
				`submit -timeout 5s -shell 'echo started& ping -n 60 127.0.0.1 >nul'`),
			status: cmdutil.ExitTimeout,
			want:   `started`,
		},
		{
			what: "a file in, and a result back",
			line: `submit -in DIR/in.txt -out out.txt -out-dir DIR -shell ` + bySystem(`'tr a-z A-Z < in.txt > out.txt'`, `'type in.txt > out.txt'`),
		},
		{
			what: "that result as standard input",
			line: `submit -stdin ` + bySystem(`-- cat`, `-shell 'find "work"'`),
			want: bySystem(`SPREAD THE WORK`, `spread the work`),
		},
		{
			what: "a setup that runs once, and a copy for each task",
			line: `map -j 1 -on w1 ` + bySystem(
				`-setup 'echo prepared > notes' -shell 'echo {} >> notes; echo $(cat notes)' ::: a b`,
				`-setup 'echo prepared>notes' -shell 'echo {}>>notes& type notes' ::: a b`),
			want: bySystem(`prepared a\nprepared b`, `a\nb\nprepared\nprepared`),
		},
		{"a query that matches nothing says why", `submit -wait-workers 0s -where 'data.gpu == "h100"' -- true`, cmdutil.ExitOwn, ``},
	}

	otherKinds := []step{
		{"a Go function on one worker", `submit -func demo.words '"many hands make light work"'`, 0, `5`},
		{"a Go function on all workers", `submit -all -func demo.words '"one two three"'`, 0, `w1: 3\nw2: 3\nw3: 3`},
		{"a Go function that returns an error", `submit -func demo.words '""'`, 1, ``},
		{"a shell script", `submit -on w1 -file ` + bySystem(`DIR/greet.sh you`, `DIR/greet.bat you`), 0, `hello you, says a file on w1`},
		{"a JavaScript function", `submit -js 'function(a, b) { console.log("Hello %s!", a); return b }' '"distributed world"' '"hmm"'`, 0, `"hmm"\nHello distributed world!`},
	}
	return slices.Concat(commands, otherKinds)
}

// gitStep returns the step that needs git.
func gitStep(goos string) step {
	return step{
		what: "a tag of a git repository",
		line: `submit -on w3 -git ` + unixOrWindows(goos,
			`file://DIR/repository -ref v1.1 -- sh hello.sh git`,
			`DIR/repository -ref v1.1 -- ./hello.bat git`),
		want: `hello git, this is 1.1`,
	}
}

func unixOrWindows(goos, unix, windows string) string {
	if goos == "windows" {
		return windows
	}
	return unix
}
