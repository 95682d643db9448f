package mapcmd

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/command/internal/submit"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

func TestOneLetterFlagsWithJoinedValue(t *testing.T) {
	o, err := cmdtest.Parsed(mapFlags, []string{"-j4", "-N3", "-I{}", "x"})
	if err != nil || o.AtOnce != 4 || o.perTask != 3 || o.standIn != "{}" {
		t.Errorf("-j4 -N3 -I{} is %+v, %v", o, err)
	}
	s, err := cmdtest.Parsed(submit.Flags, []string{"-n2", "x"})
	if err != nil || s.Target.N != 2 {
		t.Errorf("-n2 is %+v, %v", s, err)
	}
	for _, bad := range []string{"-j4x", "-k4", "-j4=5", "-x4", "-Ix"} {
		if _, err := cmdtest.Parsed(mapFlags, []string{bad, "x"}); err == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}

// The page has tables: options and commands of another tool, and those of scagent.
func TestPageForOtherToolsNamesOnlyWhatExists(t *testing.T) {
	page := strings.ReplaceAll(mustFile(t, "../../../docs/guide/from-other-tools.md"), `\|`, "¦")
	forSubmit, forMap, n := cmdflag.New(submit.Flags, &submit.Options{}), cmdflag.New(mapFlags, &mapOptions{}), 0
	for _, row := range regexp.MustCompile(`(?m)^\| `+"`"+`.*\| (.*) \|$`).FindAllStringSubmatch(page, -1) {
		for _, code := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[1], -1) {
			words := shellwords.Split(code[1])
			var err error
			switch {
			case words[0] != "scagent" && words[0][0] == '-':
				if forSubmit.Std.Lookup(words[0][1:]) == nil && forMap.Std.Lookup(words[0][1:]) == nil {
					t.Errorf("there is no option %s", code[1])
				}
			case words[0] == "scagent" && len(words) > 2 && words[1] == "map":
				_, err = cmdtest.Parsed(mapFlags, words[2:])
			case words[0] == "scagent" && len(words) > 2 && words[1] == "submit":
				_, err = cmdtest.Parsed(submit.Flags, words[2:])
			}
			if n++; err != nil {
				t.Errorf("%s: %v", code[1], err)
			}
		}
	}
	if n < 60 {
		t.Errorf("the tables have %d commands and options, want at least 60", n)
	}
}

// GNU parallel 20231122 gives the same results.
func TestReplacementStrings(t *testing.T) {
	for _, c := range []struct{ input, noExt, base, dir, baseNoExt string }{
		{"a.tar.gz", "a.tar", "a.tar.gz", ".", "a.tar"},
		{"d/e.f/a.b", "d/e.f/a", "a.b", "d/e.f", "a"},
		{"d.e/a", "d.e/a", "a", "d.e", "a"},
		{"/a", "/a", "a", "/", "a"},
		{"d/", "d/", "", ".", ""},
		{"/", "/", "", "/", ""},
		{"//a", "//a", "a", "/", "a"},
		{"d//a", "d//a", "a", "d", "a"},
		{"../a/../b", "../a/../b", "b", "../a/..", "b"},
		{".profile", "", ".profile", ".", ""},
		{"a.", "a", "a.", ".", "a"},
		{"", "", "", ".", ""},
		{"ä b.c", "ä b", "ä b.c", ".", "ä b"},
	} {
		in := &replacement.Input{Text: c.input, Seq: 7}
		want := fmt.Sprintf("%s|%s|%s|%s|%s|7|{x}{1}{", c.input, c.noExt, c.base, c.dir, c.baseNoExt)
		if got := new(mapOptions).parseWord("{}|{.}|{/}|{//}|{/.}|{#}|{x}{1}{").Fill(in, asIs); got != want {
			t.Errorf("%q is filled in as %q, want %q", c.input, got, want)
		}
	}
}

func TestTemplateLines(t *testing.T) {
	for _, c := range []struct {
		name     string
		common   tasks.Task
		operands []string
		array    bool
		input    string
		line     string
	}{
		{"appended", tasks.Task{}, []string{"echo"}, false, "a b", "echo 'a b'"},
		{"not appended to a number", tasks.Task{}, []string{"echo", "{#}"}, false, "x", "echo 7 # x"},
		{"number of -array", tasks.Task{}, []string{"echo"}, true, "x", "echo # x"},
		{"filled in is not filled in again", tasks.Task{}, []string{"{}", "x{}{}"}, false, "{#}", "'{#}' 'x{#}{#}'"},
		{"shell", tasks.Task{Shell: "cat {} | wc"}, nil, false, "it's", `cat 'it'\''s' | wc`},
		{"shell, appended", tasks.Task{Shell: "cat"}, nil, false, "$(rm x)\n`y`", "cat '$(rm x)\n`y`'"},
		{"shell, nothing", tasks.Task{Shell: "echo {}"}, nil, false, "", "echo ''"},
		{"function", tasks.Task{Name: "f"}, []string{`{"a":"{}"}`, `"{#}"`}, false, `{"b": [1]}`, `-func f '{"a":"{}"}' '"{#}"' '{"b": [1]}'`},
		{"function of a word", tasks.Task{Name: "f"}, []string{"{.}", "1"}, false, "007.x", `-func f '"007"' 1`},
		{"source", tasks.Task{Source: "x"}, nil, false, "true", "-js true"},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := &mapOptions{Job: jobflags.Job{Program: jobflags.Program{Operands: c.operands}}}
			if c.array {
				o.array = &array{}
			}
			if got := newTemplate(o, &c.common).line(&replacement.Input{Text: c.input, Seq: 7}); got != c.line {
				t.Errorf("line = %s, want %s", got, c.line)
			}
		})
	}
}

// The suite platforms runs this test with 32 bits.
func TestArrayNeverOverflows(t *testing.T) {
	all := int64(1 << 31)
	if math.MaxInt == math.MaxInt32 {
		all = 0
	}

	for s, want := range map[string]int64{ // how many numbers there are; 0: an error
		"3000000000-3000000002":   0,
		"1-4294967298":            0,
		"0-2147483647":            all,
		"1-2147483647":            math.MaxInt32,
		"0-2147483647:4294967297": 1,
	} {
		var got int64
		if a, err := parseArray(s); err == nil {
			got = int64(a.count())
		}
		if got != want {
			t.Errorf("-array %s has %d numbers, want %d", s, got, want)
		}
	}
}

func TestArrayInputs(t *testing.T) {
	for s, want := range map[string]string{
		"1-3": "1 2 3", "5-5": "5", "0-10:5": "0 5 10", "1-4:2": "1 3", "7-9:100": "7",
		"": "", "3": "", "1-": "", "-1": "", "-1-3": "", "3-1": "", "1-3:0": "", "1-3:-1": "", "1-3:": "", "a-b": "", "1-2-3": "", "1-9999999999": "", "+1-2": "",
	} {
		a, err := parseArray(s)
		if err != nil {
			if want != "" || strings.Contains(err.Error(), "\n") {
				t.Errorf("parseArray(%q): %v", s, err)
			}
			continue
		}
		o := &mapOptions{array: &a, shape: shape{sources: make([]source, 1)}}
		if err := o.openSources(nil, func(s string) { t.Errorf("%q", s) }); err != nil {
			t.Fatal(err)
		}
		var got []string
		for in, err := range o.table.inputs {
			if err != nil || in.Seq != len(got)+1 || fmt.Sprint(in.Index) != in.Text {
				t.Errorf("input %d of %q is %+v, %v", len(got)+1, s, in, err)
			}
			got = append(got, in.Text)
		}
		if n := o.table.total; strings.Join(got, " ") != want || n != len(got) {
			t.Errorf("%q is %v, %d in all; want %q", s, got, n, want)
		}
	}
}

func TestMapUsageErrors(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"", "nothing to run: expected a command, -shell, -file, -git, -py, -node, -js or -func; hint: run each line of a file as a command with: scagent map bash -c <FILE"},
		{"::: a", "nothing to run: expected a command, -shell, -file, -git, -py, -node, -js or -func"},
		{"-all x", "-all works only with submit, because map runs each input on one worker"},
		{"-detach -joblog l x", "-detach can't be used with -joblog, because the job runs in the background; hint: follow the job with: scagent attach ID"},
		{"-all x", "-all works only with submit, because map runs each input on one worker"},
		{"-n=2 x", "-n works only with submit, because map runs each input on one worker"},
		{"-expect=2 x", "-expect works only with submit, because map runs each input on one worker"},
		{"-shell a -func f", "-shell and -func can't be used together"},
		{"-shell a b", `unexpected argument "b" after -shell; hint: put ::: before the inputs`},
		{"-func f word", `argument 1 ("word") isn't valid JSON or a placeholder; hint: put ::: before the inputs`},
		{"-array 1-2 -a f x", "-array can't be used with -a"},
		{"-array 1-2 x ::: y", "-array can't be used with :::"},
		{"-a= x", "a file name after -a is empty"},
		{"-a - x :::: -", "standard input can be read only once; hint: give - only once"},
		{"-array 2-1 x", `invalid -array "2-1": the first number (2) is larger than the last (1)`},
		{"-0 x ::: y", "-0 applies only to inputs from a file or standard input"},
		{"x :::+ y", ":::+ has no earlier list of inputs to link to; hint: remove the +"},
		{"x ::: y ::::", ":::: needs a file name, or - for standard input"},
		{"x :::: - :::: -", "standard input can be read only once; hint: give - only once"},
		{"-colsep ( x", ""},
		{"-colsep | x", `invalid -colsep "|": the regular expression matches the empty string; hint: to split at a vertical bar, use '\|'`},
		{"-header : x", "-header doesn't take a value; hint: remove the colon"},
		{"-N2 -array 1-4 x", "-array can't be used with -N"},
		{"-N -1 x", "invalid -N -1: expected 0 to 1000000"},
		{"-I= x", `invalid -I "": expected a placeholder for the input, such as ,, or []`},
		{"-text x", "-text needs -py, -node, -js or -func"},
		{"-dry-run -json x", "-dry-run can't be used with -json"},
		{"-func f {2} ::: 1", `argument 1 ("{2}") isn't valid JSON or a placeholder; hint: put ::: before the inputs`},
		{"-resume x", "-resume needs the -joblog of the earlier job"},
		{"-j 0 x", `invalid -j "0": expected a number of at least 1, or a percentage such as 50%`},
		{"-j 0% x", `invalid -j "0%": expected a number of at least 1, or a percentage such as 50%`},
		{"-j 1000001 x", "invalid -j 1000001: expected at most 1000000"},
		{"-k -lb x", "-k can't be used with -lb, which prints output immediately"},
		{"-lb -json x", "-lb can't be used with -json"},
		{"-halt soon x", `invalid -halt "soon": expected never, or a condition such as now,fail=1, soon,fail=10%, now,success=1 or soon,done=5`},
		{"-resume-failed x", "-resume-failed needs the -joblog of the earlier job"},
		{"-lb -json-stream x", "-lb can't be used with -json-stream"},
		{"-every 1h -dry-run x", "-every can't be used with -dry-run; hint: drop -every to see what would run"},
		{"-where ( x", ""},
		{"-ressume x", "unknown flag -ressume; hint: did you mean -resume?"},
	} {
		_, err := cmdtest.Parsed(mapFlags, strings.Fields(c.args))
		if err == nil || strings.Contains(err.Error(), "\n") || c.want != "" && err.Error() != c.want {
			t.Errorf("map %s: %v; want %s", c.args, err, c.want)
		}
	}
	cmdtest.NewConsole("").Want(t, []string{"map", ":::", "a"}, 125, "",
		"scagent: error: nothing to run: expected a command, -shell, -file, -git, -py, -node, -js or -func\n"+
			"scagent: hint: for usage, see: scagent map -h\n")
}

func TestShareOfSlotsLimitsTasks(t *testing.T) {
	b, addr := cmdtest.NewAgent(t, cmdtest.MapScript) // two workers with two slots each
	c, err := client.New(addr)
	if err != nil {
		t.Fatal(err)
	}
	choices, err := b.DryRun(t.Context(), tasks.Submission{Task: tasks.Task{Kind: tasks.Command, Argv: []string{"x"}}, Target: tasks.All(), Options: tasks.DefaultOptions()})
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range choices {
		b.Pool = append(b.Pool, api.Member{ID: w.Worker.ID, Name: w.Worker.Name, Slots: w.Worker.Slots})
	}
	for args, want := range map[string]int{
		"-j 50%": 2, "-j75%": 3, "-j 1%": 1, "-j 50% -on w1,w9": 1, "-j 75% -slots 2": 1, "-j 7": 7, "-j 100%": master.MaxBatchLimit, "-j 200%": master.MaxBatchLimit,
	} {
		o, err := cmdtest.Parsed(mapFlags, append(strings.Fields(args), "x"))
		if err != nil {
			t.Fatal(err)
		}
		if err := o.countSlots(t.Context(), c, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}}); err != nil || o.limit() != want {
			t.Errorf("map %s runs %d at once, %v; want %d", args, o.limit(), err, want)
		}
	}
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-j", "50%", "-k", "echo", ":::", "a", "b"}, 0, "ab", "")
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-j", "50%", "-on", "w9", "-wait-workers", "1ms", "echo", ":::", "a"}, 125, "",
		"scagent: error: neither worker is named w9\n")
}

func TestJoblogLines(t *testing.T) {
	file := filepath.Join(t.TempDir(), "log")
	open := func(args ...string) *joblog {
		t.Helper()
		o, err := cmdtest.Parsed(mapFlags, append(append([]string{"-joblog", file}, args...), "x"))
		if err != nil {
			t.Fatal(err)
		}
		l, err := openJoblog(o, newTemplate(o, &tasks.Task{}))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.file.Close() })
		return l
	}
	at := func(ms int64) *api.Time { return &api.Time{Time: time.UnixMilli(ms)} }
	l := open()
	for i, s := range []api.TaskStatus{
		{State: tasks.StateDone, Worker: "n1", StartedAt: at(1700000000123), FinishedAt: at(1700000001623)},
		{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 3, Worker: "a\tb"},
		{State: tasks.StateFailed, Reason: tasks.Signalled, Signal: "SIGKILL"},
		{State: tasks.StateFailed, Reason: tasks.Timeout},
		{State: tasks.StateLost, Reason: tasks.Lost},
	} {
		addRow(l, &replacement.Input{Seq: i + 1}, "echo\n1", &s, 5)
	}
	if err := l.out.Flush(); err != nil {
		t.Fatal(err)
	}
	want := follow.JoblogHead +
		"1\tn1\t1700000000.123\t     1.500\t0\t5\t0\t0\techo\x001\n" +
		"2\ta\\tb\t0.000\t     0.000\t0\t5\t3\t0\techo\x001\n" +
		"3\t\t0.000\t     0.000\t0\t5\t0\t9\techo\x001\n" +
		"4\t\t0.000\t     0.000\t0\t5\t124\t0\techo\x001\n" +
		"5\t\t0.000\t     0.000\t0\t5\t125\t0\techo\x001\n"
	if b, err := os.ReadFile(file); err != nil || string(b) != want {
		t.Errorf("the log is\n%s\nwant\n%s", b, want)
	}

	// The run was killed while it wrote the last line.
	if err := os.WriteFile(file, []byte(want+"6\tn1\t0"), 0o600); err != nil {
		t.Fatal(err)
	}
	l = open("-resume-failed")
	addRow(l, &replacement.Input{Seq: 3}, "again", &api.TaskStatus{State: tasks.StateDone}, 0)
	if err := l.out.Flush(); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(file); err != nil || string(b) != want+"3\t\t0.000\t     0.000\t0\t0\t0\t0\tagain\n" {
		t.Errorf("the log is\n%s", b)
	}

	if err := os.WriteFile(file, []byte("something else\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	o, err := cmdtest.Parsed(mapFlags, []string{"-joblog", file, "-resume", "x"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := openJoblog(o, newTemplate(o, &tasks.Task{})); err == nil || !strings.Contains(err.Error(), "line 1 isn't a job log row: \"something else\"") {
		t.Errorf("a file that is no log: %v", err)
	}
	if b, _ := os.ReadFile(file); string(b) != "something else\n" {
		t.Errorf("the file that is no log is %q now", b)
	}
}

func TestInputTooLong(t *testing.T) {
	for in, err := range new(mapOptions).readList("standard input", strings.NewReader("x\n"+strings.Repeat("y", maxInputBytes+2)), nil) {
		if err != nil && err.Error() != fmt.Sprintf("input 2 of standard input is longer than %d bytes; hint: put the data in a file, and upload it with -in", maxInputBytes) || err == nil && in != "x" {
			t.Errorf("input %+v, %v", in, err)
		}
	}
}

// addRow lets a task with received bytes of output pass the joblog.
func addRow(l *joblog, in *replacement.Input, line string, t *api.TaskStatus, received int64) {
	l.out.Printer = follow.NewRawPrinter(follow.NewStreams(&cmdtest.NewConsole("").Env))
	l.out.Expect(0, follow.JoblogRow{Seq: in.Seq, Command: line})
	l.out.Event("", &api.StreamEvent{Type: api.StreamOutput, CutBytes: received})
	l.out.Event("", &api.StreamEvent{Type: api.StreamResult, Result: t})
}
