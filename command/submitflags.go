package command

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

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/query"
	"github.com/scagent/scagent/tasks/store/tree"
)

// submitOptions are the parsed arguments of submit. Parsing opens no file and asks no agent.
type submitOptions struct {
	common

	// What to run: one of these, or a command, which is operands alone.
	shell, file, git, js, function, task string
	operands                             []string

	ref         string // git
	noSubs      bool
	pre, post   []string
	interpreter string

	target  tasks.Target
	dryRun  bool
	options tasks.Options

	inputs  []inputFile
	sent    *tasks.Sent // of the inputs that all tasks share; setExtras sets it
	links   string
	exclude []string
	outputs []string // of -out and -out-always
	always  []string // those of -out-always
	outDir  string
	env     map[string]string
	stdin   bool
	dir     string

	need tasks.Resources
	startOptions
	halt        tasks.Halt
	haltText    string
	pause       time.Duration
	atOnce      int // tasks that may run at the same time; 0: no limit
	atOnceShare int // the same in percent of the slots for map, and of the workers for submit; 0: not given

	detach     bool
	keepAt     string // api.KeepHere, or empty
	jsonStream bool
	fold       bool
	noPrefix   bool

	local localOptions
}

// inputFile is a file or directory of -in, or a pattern for several.
type inputFile struct {
	path    string // here
	name    string // in the work directory; "." is the work directory itself
	pattern string // if not empty, expand replaces this by the files that match it
}

// targetFlags are the flags of tasks.Target.
var targetFlags = []string{"on", "all", "where", "one", "n", "prefer", "except", "force"}

func (o *submitOptions) defaults() {
	o.options = tasks.DefaultOptions()
	o.options.GiveUp = tasks.DefaultGiveUp
	o.links, o.outDir, o.env = "keep", ".", map[string]string{}
}

func submitFlags(o *submitOptions, f *flagSet) {
	o.defaults()
	f.mixed = false

	f.group("What to run, instead of a command")
	f.str(&o.shell, "shell", "run `LINE` with the worker's shell")
	f.str(&o.file, "file", "send the file `PATH` and run it, by its #! line or its extension")
	f.str(&o.interpreter, "interpreter", "run the -file with `PROGRAM`")
	f.str(&o.git, "git", "run the command inside the repository `URL|USER/REPO`")
	f.str(&o.ref, "ref", "check out the branch, tag or commit `REF`")
	f.boolean(&o.noSubs, "no-submodules", "do not fetch the submodules of the repository")
	f.list(&o.pre, "pre", "run the shell `LINE` before the command (repeatable)")
	f.list(&o.post, "post", "run the shell `LINE` after the command (repeatable)")
	f.str(&o.js, "js", "run a JavaScript function, `SOURCE|@FILE`; arguments are JSON")
	f.str(&o.function, "func", "call the Go function `NAME`; arguments are JSON")
	f.str(&o.task, "task", "submit the task object in `FILE`, - for standard input")

	f.group("Where (default: any one worker)")
	f.words(&o.target.On, "on", "on the workers `NAME,…`, by name or id, or by patterns such as web[1-20] and db* (repeatable)")
	f.boolean(&o.target.All, "all", "on all available workers")
	f.str(&o.target.Where, "where", "on the workers that match `EXPR`, see: scagent help query")
	one := false
	f.boolean(&one, "one", "on only one of these workers")
	f.add(funcValue(o.setCount), "n", "on only `N|N%` of these workers")
	o.chooseFlags(f)
	f.add(funcValue(o.expect), "expect", "`N|all`: fail if fewer than N workers match; all: fail if a worker that would match is listed as failed, or left in the last 10 minutes")
	f.boolean(&o.dryRun, "dry-run", "only print which workers would get the task, and why the others would not")

	f.group("With")
	o.withFlags(f, "for several targets into a directory for each worker")
	var inputs []string // they may name jobs of a later -after
	f.fs.Lookup("in").Value = funcValue(func(s string) error { inputs = append(inputs, s); return nil })
	f.boolean(&o.stdin, "stdin", "send standard input, also while the task runs")

	f.group("How")
	o.howFlags(f)
	o.detachFlag(f)

	f.group("Host by host, with several targets")
	f.add(&shareValue{&o.atOnce, &o.atOnceShare}, "j", "limit the hosts that run the task at once to `N|N%`; they start in the order of their names or of -on")
	o.paceFlags(f, "hosts")
	o.startFlags(f)

	f.group("Output")
	f.boolean(&o.jsonStream, "json-stream", "print a line of JSON for each event")
	f.boolean(&o.fold, "fold", "with several targets, print equal outputs once")
	f.boolean(&o.noPrefix, "no-prefix", "with several targets, print no names before lines")

	o.common.define(f)
	o.local.define(f)

	f.finish = func(operands []string) error {
		if one {
			if f.isSet("n") {
				return errors.New("-one and -n exclude each other")
			}
			o.target.N = 1
		} else if f.isSet("n") && o.target.N < 1 && o.target.Percent == 0 {
			return fmt.Errorf("-n is %d; want at least 1", o.target.N)
		}
		o.operands = operands
		for _, in := range inputs {
			if o.addJobInput(in, func(s string) word { return word{{Text: s}} }) {
				continue
			}
			if err := o.addInput(in); err != nil {
				return fmt.Errorf("-in is %q; %w", shorten(in, 80), err)
			}
		}
		return cmp.Or(o.checkKind(), o.checkStart(), o.checkRest())
	}
}

// detachFlag defines -detach and -keep.
func (o *submitOptions) detachFlag(f *flagSet) {
	f.boolean(&o.detach, "detach", "print the id, and do not wait for the end; this host must stay on until then, unless the pool has keepers. Files of -out are kept for 7 days: scagent fetch ID")
	f.choice(&o.keepAt, "keep", "keep a detached job `here`, on this host, although the pool has keepers")
}

// chooseFlags defines the flags of submit and map that choose among the workers.
func (o *submitOptions) chooseFlags(f *flagSet) {
	f.str(&o.target.Prefer, "prefer", "prefer workers for which `EXPR` is true, or has a larger value")
	f.words(&o.target.Except, "except", "not on the workers `NAME,…` (repeatable)")
	f.boolean(&o.target.Force, "force", "with -on, also on workers set unavailable")
	f.duration(&o.options.WaitWorkers, "wait-workers", "wait up to `DURATION` for the first worker that matches")
}

// withFlags defines the flags for a task's files, variables and directory. each says where the
// files of several tasks go.
func (o *submitOptions) withFlags(f *flagSet, each string) {
	f.add(funcValue(o.addInput), "in", "put a file or directory into the work directory, `FILE|GLOB[:NAME]`; quote a GLOB. With several files, NAME is a directory for them (repeatable)")
	f.list(&o.exclude, "exclude", "leave out files that match `PATTERN` in the directories of -in (repeatable)")
	f.choice(&o.links, "links", "`keep|copy` links that point out of a directory of -in; copy sends the files that they point to")
	f.add(funcValue(o.addOutput), "out", "bring back the files that match `GLOB`, from the work directory or else from that of -dir (repeatable). Those of a failed task get the ending .failed")
	f.add(funcValue(o.addOutputAlways), "out-always", "as -out, but the files that match `GLOB` keep their names also if the task fails, as test reports should (repeatable)")
	f.str(&o.outDir, "out-dir", "write these files into `DIR`, "+each)
	f.add(funcValue(o.addEnv), "env", "set an environment variable, `K=V|K`; K alone gets its value from the environment of this command, so that lists of processes do not show it (repeatable)")
	f.add(funcValue(o.setDir), "dir", "run in the directory `DIR` of the worker, an absolute path")
}

// howFlags defines the flags for retries, limits and priority.
func (o *submitOptions) howFlags(f *flagSet) {
	f.duration(&o.options.Timeout, "timeout", "stop an attempt after `DURATION` (default: no limit)")
	f.duration(&o.options.Grace, "grace", "give a task that is stopped `DURATION` between SIGTERM and SIGKILL. ^C sends SIGINT first, so a task that saves must trap INT too (default: 5s)")
	f.integer(&o.options.Attempts, "attempts", "start the task at most `N` times if workers are lost; with 1, a lost task is not started again")
	f.integer(&o.options.Retry, "retry", "run a failed task again, up to `N` times")
	f.duration(&o.options.RetryWait, "retry-wait", "wait `DURATION` before the first retry, twice as long before the next, and so on")
	f.duration(&o.options.GiveUp, "give-up", "wait up to `DURATION` for a worker that is away, if no other may run the task; for one that failed the default is 1m, except with -detach")
	f.integer(&o.options.Priority, "priority", "start tasks with a larger `N` first")
	f.add(funcValue(o.setSlots), "slots", "use `N|all` slots of the worker; with 0 the task runs at once, beside all others (default: 1)")
	f.add(resourcesValue{&o.need}, "need", "wait for `NAME=N` of a worker's resources and hold them, such as gpu=1 or memory=8GB (repeatable)")
	f.str(&o.options.Name, "name", "show `NAME` in lists instead of the command")
}

// kindOf returns which of the flags was given, with its dash; empty for a command. want lists the
// flags in an error.
func (o *submitOptions) kindOf(want string, flags ...string) (string, error) {
	given := o.flags.given(flags...)
	switch {
	case len(given) > 1:
		return "", fmt.Errorf("%s exclude each other", strings.Join(given, " and "))
	case len(given) == 1 && o.valueOf(given[0]) == "":
		return "", fmt.Errorf("%s is empty", given[0])
	case len(given) == 1:
		return given[0], nil
	case len(o.operands) == 0:
		return "", fmt.Errorf("there is nothing to run; want a command, %s", want)
	case o.operands[0] == "":
		return "", errors.New("the command is empty; want the program to run")
	}
	return "", nil
}

// valueOf returns the value of a flag that is named with its dash.
func (o *submitOptions) valueOf(flag string) string {
	return o.flags.fs.Lookup(flag[1:]).Value.String()
}

// checkKind checks that there is exactly one thing to run.
func (o *submitOptions) checkKind() error {
	kind, err := o.kindOf("-shell, -file, -git, -js, -func or -task", "shell", "file", "git", "js", "func", "task")
	switch {
	case err != nil:
		return err
	case kind == "-git" && len(o.operands) == 0:
		return errors.New("-git needs a command to run in the repository; write it after --")
	case (kind == "-shell" || kind == "-task") && len(o.operands) > 0:
		return fmt.Errorf("unexpected argument %q after %s", shorten(o.operands[0], 80), kind)
	}
	if extra := o.flags.given("ref", "no-submodules", "pre", "post"); len(extra) > 0 && o.git == "" {
		return fmt.Errorf("%s goes with -git only", extra[0])
	}
	if o.interpreter != "" && o.file == "" {
		return errors.New("-interpreter goes with -file only")
	}
	if o.js != "" || o.function != "" {
		for i, a := range o.operands {
			if !json.Valid([]byte(a)) {
				return fmt.Errorf("argument %d, %q, is not JSON; a string is written '\"…\"'", i+1, shorten(a, 80))
			}
		}
	}
	return nil
}

func (o *submitOptions) checkRest() error {
	o.target.On, o.target.Except = joinLists(o.target.On), joinLists(o.target.Except)
	if err := cmp.Or(o.checkText(), o.target.Validate(), o.options.Validate(), checkWhere(o.flags, o.target.Where)); err != nil {
		return err
	}
	if o.target.Prefer != "" {
		if _, err := query.CompilePreference(o.target.Prefer); err != nil {
			return fmt.Errorf("-prefer: %w", err)
		}
	}
	for _, x := range o.exclude {
		if _, err := path.Match(x, ""); err != nil || strings.Trim(x, "/") == "" {
			return fmt.Errorf("-exclude is %q; want a pattern such as node_modules or *.o", shorten(x, 80))
		}
	}
	if advice, sure := o.unquoted(); sure {
		return errors.New(advice)
	}
	switch {
	case o.flags.isSet("out-dir") && len(o.flags.given("out", "out-always")) == 0:
		return errors.New("-out-dir needs -out, which selects the files to bring back")
	case o.detach && o.dryRun:
		return errors.New("-detach and -dry-run exclude each other")
	case o.fold && (o.json || o.jsonStream):
		return errors.New("-fold and -json exclude each other")
	case o.stdin && o.task == "-":
		return errors.New("-stdin and -task - exclude each other: there is one standard input")
	}
	return nil
}

// joinLists joins the names that were split at a comma inside of brackets, as in web[1-3,7].
func joinLists(parts []string) (names []string) {
	for _, part := range parts {
		if last := len(names) - 1; last >= 0 && strings.Count(names[last], "[") > strings.Count(names[last], "]") {
			names[last] += "," + part
		} else {
			names = append(names, part)
		}
	}
	return names
}

// checkWhere checks the value of -where.
func checkWhere(f *flagSet, where string) error {
	if !f.isSet("where") {
		return nil
	}
	if where == "" {
		return errors.New("-where is empty; want an expression, or -all")
	}
	if _, err := query.Compile(where); err != nil {
		return fmt.Errorf("-where: %w", err)
	}
	return nil
}

// checkText rejects values that are not UTF-8 where text is required. Arguments, variables and
// file names may have any bytes.
func (o *submitOptions) checkText() error {
	for _, flag := range o.flags.given("js", "func", "git", "interpreter", "where", "prefer", "on", "except") {
		if v := o.valueOf(flag); !utf8.ValidString(v) {
			return fmt.Errorf("%s is %q; want UTF-8", flag, shorten(v, 80))
		}
	}
	if o.js != "" || o.function != "" {
		for i, a := range o.operands {
			if !utf8.ValidString(a) {
				return fmt.Errorf("argument %d, %q, is not UTF-8, as JSON is", i+1, shorten(a, 80))
			}
		}
	}
	return nil
}

// addInput reads FILE[:NAME]. The last colon separates the two, unless a file has the whole text
// as its name. Without a NAME, or with an empty one, the file keeps its own. FILE is a pattern if
// there is no file of that name.
func (o *submitOptions) addInput(s string) error {
	in := inputFile{path: s}
	if i := strings.LastIndexByte(s, ':'); i >= len(filepath.VolumeName(s)) {
		if _, err := os.Lstat(s); err != nil {
			in.path, in.name = s[:i], s[i+1:]
		}
	}
	if in.path == "" {
		return errors.New("want FILE or FILE:NAME")
	}
	if _, err := os.Lstat(in.path); err != nil && tree.IsPattern(filepath.ToSlash(in.path)) {
		in.pattern = filepath.ToSlash(in.path)
	} else {
		in.name = path.Clean(filepath.ToSlash(cmp.Or(in.name, ownName(in.path))))
	}
	if path.Clean(in.name) == "." {
		in.name = "."
	} else if err := tasks.CheckPath(in.name); err != nil {
		return err
	}
	if in.pattern == "" && slices.ContainsFunc(o.inputs, func(other inputFile) bool { return other.name == in.name }) {
		return fmt.Errorf("the name %q occurs twice; give one file another name with FILE:NAME", in.name)
	}
	o.inputs = append(o.inputs, in)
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
func (o *submitOptions) setCount(s string) error {
	if strings.HasSuffix(s, "%") {
		return (&shareValue{&o.target.N, &o.target.Percent}).Set(s)
	}
	return (*intValue)(&o.target.N).Set(s)
}

// setSlots reads -slots.
func (o *submitOptions) setSlots(s string) error {
	switch n, err := strconv.ParseUint(s, 10, 31); {
	case s == "all":
		o.options.Slots = tasks.AllSlots
	case err != nil:
		return errors.New("want a number from 0, or all")
	default:
		o.options.Slots = cmp.Or(int(n), tasks.NoSlot)
	}
	return nil
}

func (o *submitOptions) addOutput(pattern string) error {
	o.outputs = append(o.outputs, pattern)
	return tasks.CheckPath(pattern)
}

func (o *submitOptions) addOutputAlways(pattern string) error {
	o.always = append(o.always, pattern)
	return o.addOutput(pattern)
}

func (o *submitOptions) setDir(dir string) error {
	o.dir = dir
	if dir != "" && !isAbsolute(dir) {
		return errors.New("want an absolute path on the worker")
	}
	return nil
}

func (o *submitOptions) addEnv(s string) error {
	k, v, ok := strings.Cut(s, "=")
	if k == "" {
		return errors.New("want NAME=VALUE, or the NAME of a variable that is set here")
	}
	if !ok {
		if v, ok = os.LookupEnv(k); !ok {
			return errors.New("there is no such variable here; want NAME=VALUE, or the NAME of one that is set")
		}
	}
	o.env[k] = v
	return nil
}

// localOptions configure the agent that a command starts where none runs.
type localOptions struct {
	join                   []string
	cluster, secretFile    string
	insecure               bool
	bind, advertise, iface string
	noMulticast            bool
}

// localFlags are the flags that apply only where no agent runs.
var localFlags = []string{"join", "cluster", "secret-file", "insecure", "bind", "advertise", "iface", "no-multicast", "wait"}

func (o *localOptions) define(f *flagSet) {
	f.group("Only where no agent runs")
	f.words(&o.join, "join", "join the pool at `ADDR` (repeatable)")
	f.str(&o.cluster, "cluster", "`NAME` of the cluster (default: default)")
	f.str(&o.secretFile, "secret-file", "`FILE` with the cluster's secret")
	f.boolean(&o.insecure, "insecure", "go beyond the LAN without a secret")
	f.str(&o.bind, "bind", "listen at `ADDR[:PORT]`")
	f.str(&o.advertise, "advertise", "`ADDR[:PORT]` at which other nodes reach this one")
	f.str(&o.iface, "iface", "use the network interface `NAME`")
	f.boolean(&o.noMulticast, "no-multicast", "do not look for other nodes by multicast")
}

// expect reads -expect.
func (o *submitOptions) expect(s string) error {
	o.options.Expect, o.options.ExpectAll = 0, s == "all"
	if o.options.ExpectAll {
		return nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 {
		return fmt.Errorf("%q is neither a number of workers nor all", s)
	}
	o.options.Expect = n
	return nil
}
