package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// mapOptions are the parsed arguments of map. Fields of submitOptions that map has no flags for are
// zero.
type mapOptions struct {
	submitOptions

	from  []string // -a
	array *array
	shape

	null         bool
	noEmpty      bool
	keep         bool
	lines        bool
	bar          bool
	joblog       string
	resume       bool
	resumeFailed bool

	stdinFile string
	raw       []rawFlag
	each      perInput
}

// parallelFlags are flags of GNU parallel that have another name here, for error messages.
var parallelFlags = map[string]string{
	"arg-file": "-a", "null": "-0", "no-run-if-empty": "-r", "keep-order": "-k", "line-buffer": "-lb", "jobs": "-j", "P": "-j", "max-procs": "-j",
	"retries": "-retry", "return": "-out", "trc": "-in and -out", "results": "-json", "tag": "-json", "link": ":::+", "transfer": "-in {}", "transferfile": "-in", "basefile": "-in",
	"eta": "-bar", "progress": "-bar", "max-args": "-N", "S": "-on", "sshlogin": "-on", "wd": "-dir", "workdir": "-dir", "dryrun": "-dry-run",
	"csv": "-colsep ,",
}

// notOfMap are the flags of submit that map rejects.
var notOfMap = []string{"all", "one", "n", "expect", "fold", "no-prefix", "file", "git", "task"}

func mapFlags(o *mapOptions, f *flagSet) {
	o.submitOptions.defaults()
	o.each.env = map[string]word{}
	f.mixed = false
	f.others, f.finish = parallelFlags, o.check

	f.group("What to run, instead of a command")
	f.str(&o.shell, "shell", "run `LINE` with the worker's shell; inputs in it are quoted")
	f.str(&o.js, "js", "call the JavaScript function `SOURCE|@FILE`. An input that is JSON is passed as that value, any other input as a string. Whole numbers too large for JavaScript, such as 9007199254740993, are passed as strings too")
	f.str(&o.function, "func", "call the Go function `NAME`. An input that is JSON is passed as that value, any other input as a string")
	f.boolean(&o.asText, "text", "with -js or -func, pass all inputs as strings")

	f.group("Inputs (default: the lines of standard input)")
	f.list(&o.from, "a", "read inputs from `FILE` (repeatable; several are several sources, as after ::::)")
	f.boolean(&o.null, "0", "inputs end with a NUL, not with a newline")
	f.boolean(&o.noEmpty, "r", "leave out empty inputs, and rows of a table that have only empty cells")
	f.add(funcValue(func(s string) error {
		a, err := parseArray(s)
		o.array = &a
		return err
	}), "array", "the inputs are the numbers `A-B[:STEP]`. Each is in SCAGENT_INDEX, and is not appended to the command. With -detach, a range or the combinations of several sources may give at most 10,000,000 tasks")
	o.shape.define(f)

	f.group("Output")
	f.boolean(&o.keep, "k", "print outputs in the order of the inputs")
	f.boolean(&o.lines, "lb", "print each line when it is written, not the whole output when a task ends")
	f.boolean(&o.bar, "bar", "show the progress (default: on a terminal)")
	f.boolean(&o.jsonStream, "json-stream", "print a line of JSON for each event")
	f.boolean(&o.dryRun, "dry-run", "print the command line of each task, in order, and run nothing")

	f.group("Resuming and halting")
	f.str(&o.joblog, "joblog", "write a line for each task that ended to `FILE`, in the columns of GNU parallel")
	f.boolean(&o.resume, "resume", "skip inputs that are in the -joblog")
	f.boolean(&o.resumeFailed, "resume-failed", "skip only inputs whose task ended with 0 according to the -joblog. The command may be corrected or replaced in between: if the log shows the same inputs, their numbers count, and results get their places again")
	o.paceFlags(f, "tasks")

	f.group("Where (default: all workers)")
	f.words(&o.target.On, "on", "on the workers `NAME,…`, by name, id or pattern (repeatable). With a replacement string, such as {}, each task goes to the worker that its input names")
	f.str(&o.target.Where, "where", "on the workers that match `EXPR`, see: scagent help query")
	o.chooseFlags(f)

	f.group("With")
	o.withFlags(f, "into a directory for each input, named by its number")
	f.str(&o.stdinFile, "stdin", "send `FILE` as the task's standard input")
	for _, name := range []string{"in", "out", "out-always", "env", "dir", "stdin"} {
		fl := f.fs.Lookup(name)
		set := fl.Value.Set
		fl.Value = funcValue(func(s string) error {
			o.raw = append(o.raw, rawFlag{name, s, set})
			return nil
		})
	}

	f.group("How")
	f.add(&shareValue{&o.atOnce, &o.atOnceShare}, "j", "limit the tasks that run at once, on all workers together, to `N|N%`, a number or a share of the slots that these workers have at the start. From 100% on there is no limit")
	o.howFlags(f)
	o.detachFlag(f)
	o.startFlags(f)

	o.common.define(f)
	o.local.define(f)
	for _, n := range notOfMap {
		f.fs.BoolFunc(n, "", func(string) error { return nil })
	}
}

// followingFlags are flags of map for a command that follows its run.
var followingFlags = []string{"k", "lb", "json-stream", "joblog", "resume", "resume-failed", "dry-run"}

// check separates the command from its inputs, and rejects contradictions.
func (o *mapOptions) check(operands []string) (err error) {
	if bad := o.flags.given(notOfMap...); len(bad) > 0 {
		return fmt.Errorf("%s is for submit; map gives each input to one worker", bad[0])
	}
	if o.operands, o.sources, err = splitSources(operands, o.from); err != nil {
		return err
	}
	if len(o.sources) == 0 {
		o.sources = []source{{file: "-"}}
	}
	o.grouped = o.flags.isSet("N")
	if o.header && o.colsep == nil {
		o.colsep = tabs
	}
	if err := cmp.Or(o.checkTask(), o.checkStart(), o.checkInputs()); err != nil {
		return err
	}
	if o.colsep == nil { // else open does it
		if err := o.readRaw(); err != nil {
			return err
		}
	}
	return o.checkRest()
}

// checkTask checks that there is exactly one thing to run.
func (o *mapOptions) checkTask() error {
	kind, err := o.kindOf("-shell, -js or -func", "shell", "js", "func")
	switch {
	case err != nil || kind == "":
		return err
	case kind == "-shell" && len(o.operands) > 0:
		return fmt.Errorf("unexpected argument %q after -shell; write ::: before the inputs", shorten(o.operands[0], 80))
	case kind == "-shell" || o.colsep != nil: // open checks them, when it knows the columns
		return nil
	}
	return o.checkArgs()
}

// checkArgs checks that each argument of a function is JSON or a replacement string.
func (o *mapOptions) checkArgs() error {
	for i, a := range o.operands {
		if !json.Valid([]byte(a)) && !o.parseWord(a).IsReplacement() {
			return fmt.Errorf("argument %d, %q, is neither JSON nor a replacement string; write ::: before the inputs", i+1, shorten(a, 80))
		}
	}
	return nil
}

func (o *mapOptions) checkInputs() error {
	mark := o.sources[0].mark
	files := o.array == nil && slices.ContainsFunc(o.sources, func(s source) bool { return s.file != "" })
	switch {
	case o.array != nil && mark != "":
		return fmt.Errorf("-array and %s exclude each other", mark)
	case o.null && !files:
		return errors.New("-0 goes with -a and standard input only")
	case (o.resume || o.resumeFailed) && o.joblog == "":
		return errors.New("-resume needs the -joblog of the earlier run")
	case o.atOnce > master.MaxBatchLimit:
		return fmt.Errorf("-j is %d; want at most %d", o.atOnce, master.MaxBatchLimit)
	case o.keep && (o.lines || o.jsonStream):
		return errors.New("-k excludes -lb and -json-stream, which print as things happen")
	case o.lines && (o.json || o.jsonStream):
		return errors.New("-lb and -json exclude each other")
	case o.detach && len(o.flags.given(followingFlags...)) > 0:
		return fmt.Errorf("%s and %s exclude each other: the command prints only the id of the run", o.lastingFlag(), o.flags.given(followingFlags...)[0])
	case o.key != "" && !o.detach:
		return errors.New("-key needs -detach, because a run that this command follows ends with it")
	case o.dryRun && (o.json || o.jsonStream):
		return errors.New("-dry-run and -json exclude each other")
	}
	return o.checkShape()
}

// How many tasks may be open without -j.
const (
	maxOpenTasks   = 10_000
	maxOpenOrdered = 1000 // with -k, which keeps the outputs of tasks that wait for their turn
)

func (o *mapOptions) limit() int {
	switch {
	case o.atOnce > 0:
		return o.atOnce
	case o.keep:
		return maxOpenOrdered
	}
	return maxOpenTasks
}

// countSlots replaces a share of the slots by a number. t is a task like those that will run.
func (o *mapOptions) countSlots(ctx context.Context, c *client.Client, t *tasks.Task) error {
	if o.atOnceShare == 0 || o.atOnceShare >= 100 {
		return nil // workers never run more tasks than they have slots
	}
	target, on := o.target, o.target.On
	target.On, target.Force = nil, false // a dry run would wait for each of these workers, and map needs only one
	options := o.batch().Options
	options.WaitWorkersSeconds = inSeconds(o.options.WaitWorkers) // a detached job would wait for days
	d, err := c.DryRun(ctx, api.SubmitRequest{Task: api.TaskSpec{Task: *t}, Target: target, Options: options})
	if err == nil && d.Error != nil {
		err = d.Error
	}
	if err != nil {
		return err
	}
	members, err := c.Members(ctx)
	slots := 0
	for _, m := range members {
		named := len(on) == 0 || slices.ContainsFunc(on, func(name string) bool { return name == m.ID || tasks.NameMatches(name, m.Name) })
		if named && slices.ContainsFunc(d.Workers, func(w api.DryRunWorker) bool { return w.Takes && w.ID == m.ID }) {
			slots += m.Slots
		}
	}
	o.atOnce = max(1, slots*o.atOnceShare/100/max(1, o.options.Slots))
	return err
}

// keepsOutput reports whether the agent sends the output of a task with its result only.
func (o *mapOptions) keepsOutput() bool { return o.json && !o.jsonStream }

// batch returns the request that opens the run.
func (o *mapOptions) batch() api.BatchRequest {
	r := api.BatchRequest{Target: o.target, Limit: o.limit(), Kept: o.keepsOutput()}
	o.setOptions(&r.Options)
	if len(o.jobInputs) > 0 {
		r.Options.FilesOf = o.idsOf(each(o.jobInputs, func(j jobInput) string { return j.job }))
	}
	if o.pause > 0 {
		r.Options.AtOnce = o.atOnce
	}
	if o.detach {
		r.Options.Halt = o.haltText
	} else {
		r.ClientHalt = o.haltText
	}
	return r
}

// commonTask returns the part of the tasks that is the same for all inputs.
func (o *mapOptions) commonTask(p *packer) (*tasks.Task, error) {
	t := &tasks.Task{}
	if err := o.setProgram(t, p); err != nil {
		return nil, err
	}
	if o.stdinFile != "" {
		t.Stdin = &tasks.Content{}
		if _, err := p.packFile(o.stdinFile, t.Stdin); err != nil {
			return nil, fmt.Errorf("-stdin: %w", err)
		}
	}
	return t, o.setExtras(t, nil, p)
}
