package submit

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/outputs"
	"github.com/scagent/scagent/tasks/query"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

// Options are the parsed arguments of submit. Parsing opens only the file of -options, and asks no agent.
type Options struct {
	cmdutil.Common

	// What to run: one of these, or a command, which is operands alone.
	Shell, file, git, JS, Function, task string
	python, node                         string
	Operands                             []string

	ref         string // git
	noSubs      bool
	pre, post   []string
	interpreter string

	Target     tasks.Target
	DryRun     bool
	RunOptions tasks.Options

	Inputs  []transfer.InputFile
	Outputs []string     // of -out and -out-always
	Temp    []string     // of -out-temp
	outputs outputs.List // of these three flags; after Shared, those of the task
	OutDir  string
	env     map[string]string
	stdin   bool
	tty     bool
	dir     string
	image   imageOption
	Setup   SetupOptions

	checkpoint  checkpointOptions
	secretNames []string // of -secret-env
	ownHome     bool

	Relative    bool
	NamesFollow bool // retry learns only from the job whether it is Relative

	// How directories are packed.
	links       string
	Exclude     []string
	gitignore   bool
	omit        *omit.Filter // see filter
	FilesFollow bool         // map packs more files for each input

	need tasks.Resources
	startOptions
	Halt        tasks.Halt
	Pause       time.Duration
	AtOnce      int // tasks that may run at the same time; 0: no limit
	AtOnceShare int // the same in percent of the slots for map, and of the workers for submit; 0: not given

	Detach     bool
	keepAt     string // api.KeepHere, or empty
	JSONStream bool
	group      bool
	fold       bool
	noPrefix   bool

	Local  agentcmd.LocalOptions
	Reuser *Reuser // nil without -reuse; BeginReuse sets it

	preset     optionsFile
	taskScript string // the file that a task object of the original names

	inputNames  map[listedName]bool // see addInputTo
	typedInputs []typedInput
}

var errOutDirAlone = errors.New("-out-dir needs -out, which selects the files to bring back")

// Defaults sets the values that hold without flags.
func (o *Options) Defaults() {
	o.RunOptions = tasks.DefaultOptions()
	o.RunOptions.GiveUp = tasks.DefaultGiveUp
	o.links = "keep"
	o.OutDir = "."
	o.env = map[string]string{}
}

// Flags defines the flags of submit. After parsing, f.Finish checks their combination and sets o.Operands.
func Flags(o *Options, f *cmdflag.Set) {
	o.Defaults()
	f.Mixed = false // flags after the first operand belong to the task

	f.StartGroup("What to run, instead of a command")
	f.Text(&o.Shell, "shell", "run `LINE` with the worker's shell")
	o.FileFlag(f)
	o.CalleeFlags(f)
	o.GitFlags(f)
	f.Text(&o.JS, "js", "run the JavaScript function `SOURCE|@FILE`; arguments are JSON")
	f.Text(&o.Function, "func", "call the Go function `NAME`; arguments are JSON")
	f.Text(&o.task, "task", "submit the task object in `FILE`, - for standard input. Inputs without content are read from files beside FILE. Outputs come back as with -out. Options override its fields")

	f.StartGroup("Where (default: any one worker)")
	f.Words(&o.Target.On, "on", "run on the workers `NAME,…`, by name or id, or by patterns such as web[1-20] and db* (repeatable)")
	f.Bool(&o.Target.All, "all", "run on all available workers")
	f.Text(&o.Target.Where, "where", "run on the workers that match `EXPR`, see: scagent help query")
	one := false
	f.Bool(&one, "one", "run on only one of these workers")
	f.Add(cmdflag.FuncValue(o.setCount), "n", "run on only `N|N%` of these workers")
	o.ChooseFlags(f)
	f.Add(cmdflag.FuncValue(o.expect), "expect", "`N|all`: fail if fewer than N workers match; all: fail if a worker that would match is listed as failed, left in the last 10 minutes, or is too old for the task")
	f.Bool(&o.DryRun, "dry-run", "only print which workers would get the task, and why the others would not")

	f.StartGroup("Files and environment")
	o.WithFlags(f, "with several targets, each worker gets a subdirectory")
	var inputs, setupInputs []string // they may name jobs of a later -after
	f.Std.Lookup("in").Value = cmdflag.FuncValue(func(s string) error { inputs = append(inputs, s); return nil })
	f.Std.Lookup("setup-in").Value = cmdflag.FuncValue(func(s string) error { setupInputs = append(setupInputs, s); return nil })
	f.Bool(&o.stdin, "stdin", "stream the standard input of this command to the task")
	f.Bool(&o.tty, "tty", "run the task on a terminal, for a shell, an editor or a debugger; all keys go to it, including ^C")

	f.StartGroup("Limits, retries and detaching")
	o.HowFlags(f)
	o.ReuseFlag(f)
	o.DetachFlag(f)

	f.StartGroup("Host by host, with several targets")
	f.Add(&cmdflag.ShareValue{Count: &o.AtOnce, Percent: &o.AtOnceShare}, "j", "limit the hosts that run the task at once to `N|N%`; they start in the order of their names or of -on")
	o.PaceFlags(f, "hosts")
	o.StartFlags(f)

	f.StartGroup("Output")
	f.Bool(&o.JSONStream, "json-stream", "print a line of JSON for each event")
	f.Bool(&o.group, "group", "print the output of a task when it has ended, and only that of the attempt that counts")
	f.Bool(&o.fold, "fold", "with several targets, print equal outputs once")
	f.Bool(&o.noPrefix, "no-prefix", "with several targets, print no names before lines")

	o.Common.Define(f)
	o.OptionsFlag(f)
	o.Local.Define(f)

	f.Finish = func(operands []string) error {
		if one {
			if f.IsSet("n") {
				return errors.New("-one and -n exclude each other")
			}
			o.Target.N = 1
		} else if f.IsSet("n") && o.Target.N < 1 && o.Target.Percent == 0 {
			return fmt.Errorf("-n is %d; want at least 1", o.Target.N)
		}

		o.Operands = operands
		for _, in := range inputs {
			if o.AddJobInput(in, plainWord) {
				continue
			}
			if err := o.AddInput(in); err != nil {
				return fmt.Errorf("-in is %q; %w", tasks.Shorten(in, 80), err)
			}
		}
		for _, in := range setupInputs {
			if err := o.AddSetupInput(in); err != nil {
				return fmt.Errorf("-setup-in is %q; %w", tasks.Shorten(in, 80), err)
			}
		}
		return cmp.Or(o.checkKind(), o.CheckStart(), o.CheckRest(), o.checkTTY())
	}
}

// DetachFlag defines -detach and -keep.
func (o *Options) DetachFlag(f *cmdflag.Set) {
	f.Bool(&o.Detach, "detach", "print the id, and do not wait for the end; tasks start only while this host is on, unless the pool has keepers. Files of -out are kept for 7 days: scagent fetch ID")
	f.Choice(&o.keepAt, "keep", "keep a detached job `here`, on this host, even if the pool has keepers")
}

// ChooseFlags defines the flags of submit and map that choose among the workers.
func (o *Options) ChooseFlags(f *cmdflag.Set) {
	f.Text(&o.Target.Prefer, "prefer", "prefer workers for which `EXPR` is true, or has a larger value")
	f.Words(&o.Target.Except, "except", "do not run on the workers `NAME,…` (repeatable)")
	f.Bool(&o.Target.Trusted, "trusted", "do not run on hosts that have only a worker token")
	f.Bool(&o.Target.Force, "force", "with -on, also use workers that were set unavailable")
	f.Duration(&o.RunOptions.WaitWorkers, "wait-workers", "wait up to `DURATION` while no worker matches a new task")
}

// WithFlags defines the flags for a task's files, variables and directory. each says where the
// files of several tasks go.
func (o *Options) WithFlags(f *cmdflag.Set, each string) {
	f.Add(cmdflag.FuncValue(o.AddInput), "in", "copy the files or directories `FILE|GLOB[:NAME]` into the work directory; quote a GLOB. With several files, NAME is a directory for them (repeatable)")
	f.Bool(&o.Relative, "relative", "keep the relative path of each -in and -setup-in without a NAME, and make the directories above each -out on the worker")
	f.List(&o.Exclude, "exclude", "leave out files that match `PATTERN` in the directories of -in: a name at any depth, or with a slash a path from the top, in which ** stands for any directories (repeatable)")
	f.Bool(&o.gitignore, "gitignore", "leave out .git and the files that git ignores in the directories of -in; needs git on this host")
	f.Choice(&o.links, "links", "`keep|copy` symbolic links that point out of a directory of -in; copy sends the files that they point to")
	f.Add(cmdflag.FuncValue(o.outputAdder(outputs.Plain)), "out", "bring back the files that match `GLOB`, from the work directory or else from that of -dir (repeatable). The files of a failed task get the suffix .failed")
	f.Add(cmdflag.FuncValue(o.outputAdder(outputs.Always)), "out-always", "like -out, but the files that match `GLOB` keep their names even if the task fails; for test reports and logs (repeatable)")
	f.Add(cmdflag.FuncValue(o.outputAdder(outputs.Temp)), "out-temp", "leave the files that match `GLOB` on the worker, for later jobs with -in ID:GLOB. If they are lost, the task runs again (repeatable)")
	f.Text(&o.OutDir, "out-dir", "write the files of -out into `DIR`; "+each)
	o.EnvFlags(f)
	f.Add(cmdflag.FuncValue(o.setDir), "dir", "run in the directory `DIR` of the worker, an absolute path")
	f.Bool(&o.ownHome, "own-home", "give the task and its setup a HOME outside the work directory; in an image, the home of the image's user")
	o.ImageFlag(f)
	o.inImageFlags(f)
	o.setupFlags(f)
	o.checkpointFlags(f)
}

// HowFlags defines the flags for retries, limits and priority.
func (o *Options) HowFlags(f *cmdflag.Set) {
	f.Duration(&o.RunOptions.Timeout, "timeout", "stop an attempt after `DURATION` (default: no limit)")
	f.Duration(&o.RunOptions.Grace, "grace", "when a task is stopped, wait `DURATION` between SIGTERM and SIGKILL. ^C sends SIGINT first, so a task that saves must trap INT too (default: 5s)")
	f.Int(&o.RunOptions.Attempts, "attempts", "start the task at most `N` times if workers are lost; with 1, a lost task is not started again")
	f.Int(&o.RunOptions.Retry, "retry", "run a failed task again, up to `N` times")
	f.Duration(&o.RunOptions.RetryWait, "retry-wait", "wait `DURATION` before the first retry, twice as long before the next, and so on")
	f.Duration(&o.RunOptions.KeepFailed, "keep-failed", "keep the directory of a failed task on its worker for `DURATION`, to enter it with scagent exec; 0 keeps none")
	f.Duration(&o.RunOptions.GiveUp, "give-up", "wait up to `DURATION` for a worker that is away, if no other may run the task; without -detach, the default for a failed worker is 1m")
	f.Int(&o.RunOptions.Priority, "priority", "start tasks with a larger `N` first")
	f.Add(cmdflag.FuncValue(o.setSlots), "slots", "use `N|all` slots of the worker; with 0 the task starts at once, even if all slots are busy (default: 1)")
	f.Add(cmdflag.ResourcesValue{To: &o.need}, "need", "wait for `NAME=N` of a worker's resources and hold them, such as gpu=1 or memory=8GB (repeatable)")
	f.Text(&o.RunOptions.Name, "name", "show `NAME` in lists instead of the command; your commands also accept it as the id of the job")
}

// KindOf returns which of the flags was given, with its dash; empty for a command. want lists the
// flags in an error.
func (o *Options) KindOf(want string, flags ...string) (string, error) {
	given := o.Flags.Given(flags...)
	if o.HasCallee() && o.git != "" { // the repository only says where the function runs
		given = slices.DeleteFunc(given, func(flag string) bool { return flag == "-git" })
	}

	switch {
	case len(given) > 1:
		return "", fmt.Errorf("%s exclude each other", strings.Join(given, " and "))
	case len(given) == 1 && o.valueOf(given[0]) == "":
		return "", fmt.Errorf("%s is empty", given[0])
	case len(given) == 1:
		return given[0], nil
	case len(o.Operands) == 0 && o.Flags.IsSet("image"): // the image has a command
		return "", nil
	case len(o.Operands) == 0:
		return "", fmt.Errorf("there is nothing to run; want a command, %s", want)
	case o.Operands[0] == "":
		return "", errors.New("the command is empty; want the program to run")
	}
	return "", nil
}

// valueOf returns the value of a flag that is named with its dash.
func (o *Options) valueOf(flag string) string {
	return o.Flags.Std.Lookup(flag[1:]).Value.String()
}

// checkKind checks that there is exactly one thing to run.
func (o *Options) checkKind() error {
	kind, err := o.KindOf("-shell, -file, -git, -py, -node, -js, -func or -task", "shell", "file", "git", "py", "node", "js", "func", "task")
	switch {
	case err != nil:
		return err
	case (kind == "-shell" || kind == "-task") && len(o.Operands) > 0:
		return fmt.Errorf("unexpected argument %q after %s", tasks.Shorten(o.Operands[0], 80), kind)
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
				return fmt.Errorf("argument %d, %q, is not JSON; a string is written '\"…\"'", i+1, tasks.Shorten(a, 80))
			}
		}
	}
	return nil
}

func (o *Options) CheckRest() error {
	o.Target.On = JoinLists(o.Target.On)
	o.Target.Except = JoinLists(o.Target.Except)
	if err := cmp.Or(o.checkText(), o.CheckImage(), o.checkSetup(), o.checkCheckpoint(), o.Target.Validate(), o.RunOptions.Validate(), cmdflag.CheckWhere(o.Flags, o.Target.Where)); err != nil {
		return err
	}

	if err := o.CheckSecretEnv(); err != nil {
		return err
	}
	if err := o.checkEnvironmentFlags(); err != nil {
		return err
	}

	if o.Target.Prefer != "" {
		if _, err := query.CompilePreference(o.Target.Prefer); err != nil {
			return fmt.Errorf("-prefer: %w", err)
		}
	}
	if err := omit.CheckPatterns(o.Exclude); err != nil {
		return err
	}

	if advice, sure := o.unquoted(); sure {
		return errors.New(advice)
	}

	switch {
	case o.Flags.IsSet("out-dir") && len(o.Flags.Given("out", "out-always", "out-temp", "task")) == 0:
		return errOutDirAlone
	case o.Flags.IsSet("out-temp") && o.RunOptions.AtMostOnce():
		return errors.New("-out-temp and -attempts 1 exclude each other, because a task runs again if its files are lost; use -out")
	case o.RunOptions.Reuse && o.tty:
		return errors.New("-reuse cannot see the keys of -tty; leave one of them out")
	case o.Detach && o.DryRun && !o.RunOptions.Reuse:
		return errors.New("-detach and -dry-run exclude each other")
	case o.fold && (o.JSON || o.JSONStream):
		return errors.New("-fold and -json exclude each other")
	case o.group && o.JSONStream:
		return errors.New("-group and -json-stream exclude each other; -json prints only the attempt that counts")
	case o.stdin && o.task == "-":
		return errors.New("-stdin and -task - exclude each other: there is one standard input")
	}
	return nil
}

// JoinLists joins the names that were split at a comma inside of brackets, as in web[1-3,7].
func JoinLists(parts []string) []string {
	if len(parts) == 0 {
		return nil
	}
	return tasks.SplitNames(strings.Join(parts, ","))
}

// checkText rejects values that are not UTF-8 where text is required. Arguments, variables and
// file names may have any bytes.
func (o *Options) checkText() error {
	for _, flag := range o.Flags.Given("js", "func", "py", "node", "git", "interpreter", "where", "prefer", "on", "except") {
		if v := o.valueOf(flag); !utf8.ValidString(v) {
			return fmt.Errorf("%s is %q; want UTF-8", flag, tasks.Shorten(v, 80))
		}
	}
	if o.CallsFunction() {
		for i, a := range o.Operands {
			if !utf8.ValidString(a) {
				return fmt.Errorf("argument %d, %q, is not UTF-8, as JSON is", i+1, tasks.Shorten(a, 80))
			}
		}
	}
	return nil
}

// AddInput reads FILE[:NAME]. The last colon separates the two, unless a file has the whole text
// as its name. Without a NAME, or with an empty one, the file keeps its own. FILE is a pattern if
// there is no file of that name.
func (o *Options) AddInput(s string) error {
	return o.addInputTo(&o.Inputs, s)
}

// listedName is the name of a file in one of the lists of Options.
type listedName struct {
	list *[]transfer.InputFile
	name string
}

// addInputTo is AddInput for any list of files.
func (o *Options) addInputTo(list *[]transfer.InputFile, s string) error {
	in := transfer.InputFile{Path: s}
	if i := strings.LastIndexByte(s, ':'); i >= len(filepath.VolumeName(s)) {
		if _, err := os.Lstat(s); err != nil {
			in.Path = s[:i]
			in.Name = s[i+1:]
		}
	}
	if in.Path == "" {
		return errors.New("want FILE or FILE:NAME")
	}

	if _, err := os.Lstat(in.Path); err != nil && tree.IsPattern(filepath.ToSlash(in.Path)) {
		in.Pattern = filepath.ToSlash(in.Path)
	}
	if o.Relative && in.Name == "" {
		if err := keepPath(&in); err != nil {
			return err
		}
	}
	if in.Pattern == "" {
		in.Name = path.Clean(filepath.ToSlash(cmp.Or(in.Name, ownName(in.Path))))
	}

	if path.Clean(in.Name) == "." {
		in.Name = "."
	} else if err := tasks.CheckPath(in.Name); err != nil {
		return err
	}

	listed := listedName{list, in.Name}
	mayRepeat := in.Pattern != "" || o.Relative || o.NamesFollow // the builder rejects different files with one name
	if o.inputNames[listed] && !mayRepeat {
		return fmt.Errorf("the name %q occurs twice; give one file another name with FILE:NAME", in.Name)
	}

	if o.inputNames == nil {
		o.inputNames = map[listedName]bool{}
	}
	o.inputNames[listed] = true
	o.typedInputs = append(o.typedInputs, typedInput{list, s})
	*list = append(*list, in)
	return nil
}

// ownName returns the last element of a path, and for .. the name of that directory.
func ownName(file string) string {
	if abs, err := filepath.Abs(file); err == nil && filepath.Base(file) == ".." {
		file = abs
	}
	return filepath.Base(file)
}

// setCount reads -n.
func (o *Options) setCount(s string) error {
	if strings.HasSuffix(s, "%") {
		return (&cmdflag.ShareValue{Count: &o.Target.N, Percent: &o.Target.Percent}).Set(s)
	}
	return (*cmdflag.IntValue)(&o.Target.N).Set(s)
}

// setSlots reads -slots.
func (o *Options) setSlots(s string) error {
	switch n, err := strconv.ParseUint(s, 10, 31); {
	case s == "all":
		o.RunOptions.Slots = tasks.AllSlots
	case err != nil:
		return errors.New("want a number from 0, or all")
	default:
		o.RunOptions.Slots = cmp.Or(int(n), tasks.NoSlot)
	}
	return nil
}

// outputAdder returns the function that reads a value of the flag for a mode.
func (o *Options) outputAdder(mode outputs.Mode) func(string) error {
	return func(value string) error {
		glob := asPattern(value)
		o.outputs = append(o.outputs, outputs.Pattern{Glob: glob, Mode: mode})

		if mode == outputs.Temp {
			o.Temp = append(o.Temp, glob)
		} else {
			o.Outputs = append(o.Outputs, glob)
		}
		return tasks.CheckRemotePath(value)
	}
}

// asPattern returns the pattern for an output. A text that is no valid pattern, such as "Talk [-a].mp4", is a name.
func asPattern(output string) string {
	if _, err := path.Match(output, ""); err != nil {
		return PatternQuoter.Replace(output)
	}
	return output
}

func (o *Options) setDir(dir string) error {
	o.dir = dir
	if dir != "" && !filename.IsAbsSomewhere(dir) {
		return errors.New("want an absolute path on the worker")
	}
	return nil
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
		return fmt.Errorf("%q is neither a number of workers nor all", s)
	}
	o.RunOptions.Expect = n
	return nil
}

// FileFlag defines -file.
func (o *Options) FileFlag(f *cmdflag.Set) {
	f.Text(&o.file, "file", "send the file `PATH` and run it, by its #! line or its extension")
}
