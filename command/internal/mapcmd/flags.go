package mapcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// mapOptions are the parsed arguments of map.
type mapOptions struct {
	jobflags.Job

	from  []string // -a
	array *array
	pipe  pipeOptions
	shape

	null         bool
	noEmpty      bool
	keep         bool
	lines        bool
	tag          bool
	bar          bool
	joblog       string
	resume       bool
	resumeFailed bool

	attaches   bool // with -key or -limit, the job is submitted detached and then followed
	stdinFile  string
	stdinAgain io.Reader // reads standard input a second time; from secondReader
	raw        []rawFlag
	each       perInput
	fileWords  []string           // the -in values that expand to one file per input with -N
	builder    *taskbuild.Builder // readShared sets it
	reuser     *sender.Reuser     // nil without -reuse

	warn func(string) // prints even with -q
}

// parallelFlags maps flags of GNU parallel to their scagent equivalents, for error messages.
var parallelFlags = map[string]string{
	"arg-file": "-a", "null": "-0", "no-run-if-empty": "-r", "keep-order": "-k", "line-buffer": "-lb", "jobs": "-j", "P": "-j", "max-procs": "-j",
	"retries": "-retry", "return": "-out", "trc": "-in and -out", "results": "-json", "link": ":::+", "transfer": "-in {}", "transferfile": "-in", "basefile": "-in",
	"eta": "-bar", "progress": "-bar", "max-args": "-N", "S": "-on", "sshlogin": "-on", "wd": "-dir", "workdir": "-dir", "dryrun": "-dry-run",
	"csv": "-colsep ,", "pipepart": "-pipe", "block-size": "-block",
}

// notOfMap are the flags of submit that map rejects.
var notOfMap = []string{"all", "one", "n", "expect", "fold", "no-prefix", "task"}

func mapFlags(o *mapOptions, f *cmdflag.Set) {
	o.Defaults()
	o.IsList = true
	o.each.env = map[string]replacement.Word{}
	o.warn = func(string) {}
	f.Mixed = false
	f.Others = parallelFlags
	f.Finish = o.check

	o.ProjectFlags(f)

	f.StartGroup("What to run, instead of a command")
	f.Text(&o.Shell, "shell", "run the shell command `LINE` on the worker; inputs are quoted for you")
	o.FileFlag(f)
	o.GitFlags(f)
	o.CalleeFlags(f)
	f.Text(&o.JS, "js", "`SOURCE|@FILE`: call this JavaScript function. An input that is valid JSON is passed as that value, and any other input as a string. Integers that are too large for JavaScript, such as 9007199254740993, are also passed as strings")
	f.Text(&o.Function, "func", "call the Go function `NAME`. An input that is valid JSON is passed as that value, and any other input as a string")
	f.Bool(&o.asText, "text", "with -py, -node, -js or -func, pass all inputs as strings")

	f.StartGroup("Inputs (default: the lines of standard input)")
	f.List(&o.from, "a", "read inputs from `FILE` (repeatable; with several files, run all combinations, as with ::::)")
	f.Bool(&o.null, "0", "read inputs that end with a NUL character instead of a newline")
	f.Bool(&o.noEmpty, "r", "skip empty inputs, and table rows whose cells are all empty")
	f.Add(cmdflag.FuncValue(func(s string) error {
		a, err := parseArray(s)
		o.array = &a
		return err
	}), "array", "`A-B[:STEP]`: use the numbers from A to B as inputs. Each task gets its number in SCAGENT_INDEX; the number is not appended to the command. With -detach, a range, a list or a combination of lists is limited to 10,000,000 tasks")
	o.shape.define(f)
	o.pipe.define(f)

	f.StartGroup("Output")
	f.Bool(&o.keep, "k", "print the output in input order; with -detach, this applies to scagent attach")
	f.Bool(&o.lines, "lb", "print each line immediately instead of waiting for its task to finish")
	f.Bool(&o.tag, "tag", "print the task's input and a tab before each line")
	f.Bool(&o.bar, "bar", "show progress (default: only on a terminal)")
	f.Bool(&o.JSONStream, "json-stream", "print a line of JSON for each event")
	f.Bool(&o.DryRun, "dry-run", "print each task's command, in order, without running anything")

	f.StartGroup("Resuming and halting")
	o.ReuseFlag(f)
	f.Text(&o.joblog, "joblog", "log each finished task to `FILE`, one per line, with the same columns as GNU parallel's job log")
	f.Bool(&o.resume, "resume", "skip inputs that are already in the -joblog file")
	f.Bool(&o.resumeFailed, "resume-failed", "like -resume, but skip only inputs whose task exited with 0. You can fix or replace the command first: as long as the log shows the same inputs, tasks are matched by number, and results go to the same paths")
	o.PaceFlags(f, "tasks")

	f.StartGroup("Where (default: all workers)")
	f.Hosts(&o.Target.On, "on", "`NAME,…`: run on these workers, by name, ID or pattern (repeatable). With a placeholder, such as {}, each task runs on the worker named by its input")
	f.Text(&o.Target.Where, "where", "run on the workers that match `EXPR`, see: scagent help query")
	o.ChooseFlags(f)

	f.StartGroup("Files and environment")
	o.WithFlags(f, "if an -out has no placeholder, its files go into a subdirectory named after the input's number")
	f.Text(&o.stdinFile, "stdin", "upload `FILE` and use it as the task's standard input")
	for _, name := range []string{"in", "out", "out-always", "out-temp", "env", "dir", "stdin", "setup-in", "checkpoint", "mount"} {
		fl := f.Std.Lookup(name)
		set := fl.Value.Set
		fl.Value = cmdflag.FuncValue(func(s string) error {
			o.raw = append(o.raw, rawFlag{name, s, set})
			return nil
		})
	}

	f.StartGroup("Limits, retries and detaching")
	f.Add(&cmdflag.ShareValue{Count: &o.AtOnce, Percent: &o.AtOnceShare}, "j", "`N|N%`: run at most N tasks at once across all workers, or use this percentage of the slots that they have when the job starts. 100% or more means no limit")
	o.HowFlags(f)
	f.Bool(&o.RunOptions.Hedge, "hedge", "when slots are idle and no tasks are waiting, start a second copy of a task on another host. This happens if the task has run for three times the median running time, or if its worker is silent. The first copy to succeed wins")
	o.DetachFlag(f)
	o.StartFlags(f)

	o.Common.Define(f)
	o.OptionsFlag(f)
	o.Local.Define(f)
	for _, n := range notOfMap {
		f.Std.BoolFunc(n, "", func(string) error { return nil })
	}
}

// followingFlags are the flags that need the job to run in the foreground.
var followingFlags = []string{"lb", "tag", "json-stream", "joblog", "resume", "resume-failed"}

// check separates the command from its inputs, and rejects invalid combinations of flags.
func (o *mapOptions) check(operands []string) (err error) {
	if bad := o.Flags.Given(notOfMap...); len(bad) > 0 {
		return fmt.Errorf("%s works only with submit, because map runs each input on one worker", bad[0])
	}
	if o.Operands, o.sources, err = splitSources(operands, o.from); err != nil {
		return err
	}

	o.expandPatterns(unexpandedLine())
	if len(o.sources) == 0 {
		o.sources = []source{{file: "-"}}
	}
	o.grouped = o.Flags.IsSet("N")
	if err := o.checkPipe(); err != nil {
		return err
	}
	if o.header && o.colsep == nil {
		o.colsep = tabs
	}

	if err := cmp.Or(o.checkTask(), o.CheckCallee(), o.CheckGit(), o.CheckStart(), o.checkInputs()); err != nil {
		return err
	}
	if o.colsep == nil { // with -colsep, openSources does this once it knows the columns
		if err := o.readRaw(); err != nil {
			return err
		}
	}

	if err := o.CheckRest(); err != nil {
		return err
	}

	o.Local.PrivateSlots = o.AtOnce
	o.attaches = (o.RunOptions.Key != "" || o.RunOptions.Limits != "") && !o.Detach && !o.DryRun
	o.Detach = o.Detach || o.attaches
	return nil
}

// checkTask checks that there is exactly one thing to run.
func (o *mapOptions) checkTask() error {
	kind, err := o.KindOf("-shell, -file, -git, -py, -node, -js or -func", "shell", "file", "git", "py", "node", "js", "func")
	switch {
	case errors.Is(err, jobflags.ErrNothingToRun) && slices.ContainsFunc(o.sources, func(s source) bool { return s.file != "" }):
		return fmt.Errorf("%w; hint: run each line of a file as a command with: scagent map bash -c <FILE", err)
	case err != nil || kind == "" || kind == "-git" || kind == "-file":
		return err
	case kind == "-shell" && len(o.Operands) > 0:
		return fmt.Errorf("unexpected argument %q after -shell; hint: put ::: before the inputs", phrase.Shorten(o.Operands[0], 80))
	case kind == "-shell" || o.colsep != nil: // with -colsep, openSources checks the arguments later
		return nil
	}
	return o.checkArgs()
}

// checkArgs checks that each argument of a function is JSON or a replacement string.
func (o *mapOptions) checkArgs() error {
	for i, a := range o.Operands {
		if !json.Valid([]byte(a)) && !o.parseWord(a).IsReplacement() {
			return fmt.Errorf("argument %d (%q) isn't valid JSON or a placeholder; hint: put ::: before the inputs", i+1, phrase.Shorten(a, 80))
		}
	}
	return nil
}

func (o *mapOptions) checkInputs() error {
	following := o.Flags.Given(followingFlags...)
	if o.DryRun && !o.RunOptions.Reuse {
		following = append(following, "-dry-run")
	}

	mark := o.sources[0].mark
	files := o.array == nil && slices.ContainsFunc(o.sources, func(s source) bool { return s.file != "" })
	switch {
	case o.array != nil && mark != "":
		return fmt.Errorf("-array can't be used with %s", mark)
	case o.null && !files:
		return errors.New("-0 applies only to inputs from a file or standard input")
	case (o.resume || o.resumeFailed) && o.joblog == "":
		return fmt.Errorf("%s needs the -joblog of the earlier job", o.typed("resume", "resume-failed"))
	case o.AtOnce > master.MaxBatchLimit:
		return fmt.Errorf("invalid -j %d: expected at most %d", o.AtOnce, master.MaxBatchLimit)
	case o.RunOptions.Hedge && o.RunOptions.AtMostOnce():
		return errors.New("-hedge can't be used with -attempts 1, because it may start a task twice")
	case o.keep && (o.lines || o.JSONStream):
		return fmt.Errorf("-k can't be used with %s, which prints output immediately", o.typed("lb", "json-stream"))
	case (o.lines || o.tag) && (o.JSON || o.JSONStream):
		return fmt.Errorf("%s can't be used with %s", o.typed("lb", "tag"), o.typed("json", "json-stream"))
	case o.Detach && len(following) > 0:
		return o.detachedError(following[0])
	case o.RunOptions.Key != "" && (o.resume || o.resumeFailed):
		return fmt.Errorf("-key can't be used with %s, because a key identifies the whole list; hint: run the remaining tasks with: scagent retry ID",
			o.typed("resume", "resume-failed"))
	case o.RunOptions.Limits != "" && (o.resume || o.resumeFailed):
		return fmt.Errorf("-limit can't be used with %s; hint: run the remaining tasks with: scagent retry ID", o.typed("resume", "resume-failed"))
	case o.DryRun && (o.JSON || o.JSONStream):
		return fmt.Errorf("-dry-run can't be used with %s", o.typed("json", "json-stream"))
	}
	return o.checkShape()
}

// typed returns the first of the flags that was given, for messages.
func (o *mapOptions) typed(flags ...string) string { return cmp.Or(o.Flags.Given(flags...)...) }

// detachedError returns the error for a flag that doesn't work with a detached job.
func (o *mapOptions) detachedError(flag string) error {
	if flag == "-dry-run" {
		return fmt.Errorf("%s can't be used with -dry-run; hint: drop %[1]s to see what would run", o.LastingFlag())
	}
	return fmt.Errorf("%s can't be used with %s, because the job runs in the background; hint: follow the job with: scagent attach ID",
		o.LastingFlag(), flag)
}

// limit returns how many unfinished tasks the agent may hold. Without -j it is the maximum, and the
// command limits the tasks itself with mapper.window.
func (o *mapOptions) limit() int { return cmp.Or(o.AtOnce, master.MaxBatchLimit) }

// countSlots converts -j N% to a number of tasks, and stores it in AtOnce. t is a sample task, used
// to find the matching workers.
func (o *mapOptions) countSlots(ctx context.Context, c *client.Client, t *tasks.Task) error {
	if o.AtOnceShare == 0 || o.AtOnceShare >= 100 {
		return nil // workers never run more tasks than they have slots
	}

	slots, err := o.slotsFor(ctx, c, t)
	if err != nil {
		return err
	}
	o.AtOnce = max(1, slots*o.AtOnceShare/100/max(1, o.RunOptions.Slots))
	return nil
}

// slotsFor returns the slots of the workers that match a task.
func (o *mapOptions) slotsFor(ctx context.Context, c *client.Client, t *tasks.Task) (int, error) {
	target := o.Target
	on := o.Target.On
	target.On = nil // a dry run would wait for each of these workers, and map needs only one
	target.Force = false
	options := o.batch().Options
	wait := o.RunOptions.WaitWorkers.Seconds()
	options.WaitWorkersSeconds = &wait // a detached job would wait for days
	d, err := c.DryRun(ctx, api.SubmitRequest{Task: api.TaskSpec(*t), Target: target, Options: options})
	if err == nil && d.Error != nil {
		err = d.Error
	}
	if err != nil {
		return 0, err
	}

	members, err := c.Members(ctx)
	slots := 0
	for _, m := range members {
		named := len(on) == 0 || slices.ContainsFunc(on, func(name string) bool { return name == m.ID || tasks.NameMatches(name, m.Name) })
		if named && slices.ContainsFunc(d.Workers, func(w api.DryRunWorker) bool { return w.Takes && w.ID == m.ID }) {
			slots += m.Slots
		}
	}
	return slots, err
}

// keepsOutput reports whether the agent sends the output of a task with its result only.
func (o *mapOptions) keepsOutput() bool { return o.JSON && !o.JSONStream }

// sendsBeyondLimit reports whether map sends more tasks than -j allows to run, and leaves it to the
// agent to enforce -j. That lets the agent record attempts ahead of time, which it can do only for
// tasks that it has already received.
func (o *mapOptions) sendsBeyondLimit() bool {
	wouldPrintThem := o.JSON && o.Halt.What != "" // -halt would cancel the extra tasks, and -json would print them
	return o.AtOnce > 0 && !o.Detach && !o.pipe.on && !wouldPrintThem
}

// batch returns the request that opens the job's batch.
func (o *mapOptions) batch() api.BatchRequest {
	r := api.BatchRequest{Target: o.Target, Limit: o.limit(), Kept: o.keepsOutput(), InMemory: o.pipe.on}
	o.SetOptions(&r.Options)

	if len(o.JobInputs) > 0 {
		ids := o.IDsOf(lists.Map(o.JobInputs, func(j jobflags.JobInput) string { return j.Job }))
		r.Options.FilesOf = &ids
	}

	// The batch's Limit enforces -j. The job option is needed in addition only for -pause.
	r.Options.AtOncePercent = 0
	if o.Pause == 0 {
		r.Options.AtOnce = 0
	}
	return r
}
