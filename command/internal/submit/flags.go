package submit

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/command/internal/submit/internal/offer"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Options are the parsed arguments of submit.
type Options struct {
	jobflags.Job

	task  string
	stdin bool

	leavesInputUnsent bool         // there may be standard input that the task doesn't get
	offer             *offer.Offer // that input, if the task may still get it
	skipsTokenHosts   bool         // only a file on standard input keeps the job off hosts with a worker token
	hasWarnedOfInput  bool

	tty      bool
	group    bool
	fold     bool
	noPrefix bool

	taskScript string         // the script named by a supercluster task object in the -task file
	reuser     *sender.Reuser // nil without -reuse
}

// Flags defines the flags of submit. After parsing, f.Finish checks their combination and sets o.Operands.
func Flags(o *Options, f *cmdflag.Set) {
	o.Defaults()
	o.RunsOnEach = true
	f.Mixed = false // flags after the first operand belong to the task

	o.ProjectFlags(f)
	o.CacheDirFlag(f)

	f.StartGroup("What to run, instead of a command")
	f.Text(&o.Shell, "shell", "run the shell command `LINE` on the worker")
	o.FileFlag(f)
	o.CalleeFlags(f)
	o.GitFlags(f)
	f.Text(&o.JS, "js", "`SOURCE|@FILE`: run this JavaScript function; arguments are JSON")
	f.Text(&o.Function, "func", "call the Go function `NAME`; arguments are JSON")
	f.Text(&o.task, "task", "submit the task described by the JSON object in `FILE`, or on standard input if FILE is -. Inputs whose content is not in the JSON are read from files next to FILE. Outputs are downloaded as with -out. Flags override the JSON's fields")

	f.StartGroup("Where (default: any one worker)")
	f.Hosts(&o.Target.On, "on", "`NAME,…`: run on these workers. Give names, IDs or patterns such as web[1-20] and db*, or @FILE to read them from a file (repeatable)")
	f.Bool(&o.Target.All, "all", "run on all available workers")
	f.Text(&o.Target.Where, "where", "run on the workers that match `EXPR`, see: scagent help query")
	one := false
	f.Bool(&one, "one", "run on only one of the selected workers")
	f.Add(cmdflag.FuncValue(o.setCount), "n", "`N|N%`: run on only this number or percentage of the selected workers")
	o.ChooseFlags(f)
	f.Add(cmdflag.FuncValue(o.expect), "expect", "`N|all`: fail if fewer than N workers match. With all, fail if a worker that would otherwise match is listed as failed, has left in the last 10 minutes, or runs a version too old for the pool")
	f.WarnIfRepeated("n", "expect")
	f.Bool(&o.DryRun, "dry-run", "show which workers would get the task and why the others would not, without running anything")

	f.StartGroup("Files and environment")
	o.WithFlags(f, "with several workers, each gets its own subdirectory")
	var inputs, setupInputs []string // parsed last, because they may refer to jobs in a later -after
	f.Std.Lookup("in").Value = cmdflag.FuncValue(func(s string) error { inputs = append(inputs, s); return nil })
	f.Std.Lookup("setup-in").Value = cmdflag.FuncValue(func(s string) error { setupInputs = append(setupInputs, s); return nil })
	f.Bool(&o.stdin, "stdin", "stream all of your standard input to the task. Without this, only a file of up to 16 MiB is always sent, and other input only when a single task in the foreground reads it")
	f.Bool(&o.tty, "tty", "give the task a terminal, for a shell, an editor or a debugger; every key goes to the task, including Ctrl-C. Ignored if your standard input or output is not a terminal, or scagent runs in the background")

	f.StartGroup("Limits, retries and detaching")
	o.HowFlags(f)
	o.ReuseFlag(f)
	o.DetachFlag(f)

	f.StartGroup("Host by host, with several targets")
	f.Add(&cmdflag.ShareValue{Count: &o.AtOnce, Percent: &o.AtOnceShare}, "j", "`N|N%`: run on at most this number or percentage of the hosts at once; hosts start in order of name, or in the order given to -on")
	o.PaceFlags(f, "hosts")
	o.StartFlags(f)

	f.StartGroup("Output")
	f.Bool(&o.JSONStream, "json-stream", "print a line of JSON for each event")
	f.Bool(&o.group, "group", "wait until the task finishes, then print only the output of the attempt that determined its result")
	f.Bool(&o.fold, "fold", "with several workers, print identical outputs only once")
	f.Bool(&o.noPrefix, "no-prefix", "with several workers, do not prefix each line with the worker's name")

	o.Common.Define(f)
	o.OptionsFlag(f)
	o.Local.Define(f)

	f.Finish = func(operands []string) error {
		if one {
			if f.IsSet("n") {
				return errors.New("-one can't be used with -n")
			}
			o.Target.N = 1
		} else if f.IsSet("n") && o.Target.N < 1 && o.Target.Percent == 0 {
			return fmt.Errorf("invalid -n %d: expected at least 1", o.Target.N)
		}

		o.Operands = operands
		for _, in := range inputs {
			if o.AddJobInput(in, jobflags.PlainWord) {
				continue
			}
			if err := o.AddInput(in); err != nil {
				return cmdflag.InvalidValue("-in", in, err)
			}
		}
		for _, in := range setupInputs {
			if err := o.AddSetupInput(in); err != nil {
				return cmdflag.InvalidValue("-setup-in", in, err)
			}
		}
		return cmp.Or(o.checkKind(), o.CheckStart(), o.CheckRest(), o.checkStreams())
	}
}

// checkKind checks that there is exactly one thing to run.
func (o *Options) checkKind() error {
	kind, err := o.KindOf("-shell, -file, -git, -py, -node, -js, -func or -task", "shell", "file", "git", "py", "node", "js", "func", "task")
	switch {
	case err != nil:
		return err
	case (kind == "-shell" || kind == "-task") && len(o.Operands) > 0:
		return fmt.Errorf("unexpected argument %q after %s", phrase.Shorten(o.Operands[0], 80), kind)
	}

	if err := o.CheckGit(); err != nil {
		return err
	}
	if err := o.CheckCallee(); err != nil {
		return err
	}

	if o.CallsFunction() {
		for i, a := range o.Operands {
			if !json.Valid([]byte(a)) {
				return fmt.Errorf(`argument %d (%q) isn't valid JSON; hint: to pass a string, quote it twice, as in '"text"'`, i+1, phrase.Shorten(a, 80))
			}
		}
	}
	return nil
}

// setCount reads -n.
func (o *Options) setCount(s string) error {
	if strings.HasSuffix(s, "%") {
		return (&cmdflag.ShareValue{Count: &o.Target.N, Percent: &o.Target.Percent}).Set(s)
	}
	return (*cmdflag.IntValue)(&o.Target.N).Set(s)
}

// expect reads -expect.
func (o *Options) expect(s string) error {
	o.RunOptions.Expect = 0
	o.RunOptions.ExpectAll = s == "all"
	if o.RunOptions.ExpectAll {
		return nil
	}

	n, err := strconv.Atoi(s)
	if err != nil || n < 0 {
		return errors.New(`expected a number of workers, or "all"`)
	}
	o.RunOptions.Expect = n
	return nil
}

// checkStreams checks the flags about standard input and output.
func (o *Options) checkStreams() error {
	switch {
	case o.fold && (o.JSON || o.JSONStream):
		return fmt.Errorf("-fold can't be used with %s", cmp.Or(o.Flags.Given("json", "json-stream")...))
	case o.group && o.JSONStream:
		return errors.New("-group can't be used with -json-stream; hint: to print only the final attempt, use -json")
	case o.stdin && o.task == "-":
		return errors.New("-stdin can't be used with -task -, because both read standard input")
	}
	return nil
}
