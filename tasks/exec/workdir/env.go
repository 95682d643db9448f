package workdir

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/account"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/shortcut"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// ownPrefix begins the variables that only scagent sets.
const ownPrefix = "SCAGENT_"

const (
	workdirName = ownPrefix + "WORKDIR"
	taskIDName  = ownPrefix + "TASK_ID"
	markName    = ownPrefix + "MARK"
)

const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// ofAgent lists the agent's variables that tasks inherit, in addition to PATH. The last three are
// for Windows, where few programs start without them.
var ofAgent = []string{"LANG", "TZ", "SystemRoot", "ComSpec", "PATHEXT"}

// ofAgentOnWindows lists further variables that tasks inherit on Windows. Programs use them to
// find installed software and shared data.
var ofAgentOnWindows = []string{
	"SystemDrive", "windir", "OS", "COMPUTERNAME", "NUMBER_OF_PROCESSORS", "PROCESSOR_ARCHITECTURE",
	"ProgramData", "ProgramFiles", "ProgramFiles(x86)", "ProgramW6432", "CommonProgramFiles",
}

// ownAccount returns the name of the agent's own user.
var ownAccount = sync.OnceValue(func() string {
	uid := strconv.Itoa(os.Getuid())
	if u, err := account.User(uid); err == nil {
		return u.Username
	}
	return cmp.Or(os.Getenv("USERNAME"), uid) // USERNAME is for Windows; in a container, the user may have no name
})

// account returns the name of the user that runs the task.
func (d *Dir) account() string {
	if u := d.cfg.User; u != nil {
		return cmp.Or(u.Name, strconv.FormatUint(uint64(u.UID), 10))
	}
	return ownAccount()
}

// Env returns the environment variables for an attempt:
//
//   - the agent's PATH, LANG and TZ,
//   - USER and LOGNAME, the user that runs the task,
//   - HOME (except with Task.HostHome) and TMPDIR, both private to the attempt, and PYTHONUNBUFFERED=1,
//   - the variables from Config.HostEnv, which replace the ones above,
//   - TERM, for a task on a terminal,
//   - SCAGENT_TASK_ID, SCAGENT_RUN_ID, SCAGENT_ATTEMPT, SCAGENT_NODE, SCAGENT_SLOTS, SCAGENT_SLOT and
//     SCAGENT_WORKDIR,
//   - SCAGENT_INDEX, unless the task has a reuse key and isn't part of an array,
//   - SCAGENT_MARK in a View, see ViewMark,
//   - the variables that identify its resources, and TRACEPARENT and TRACESTATE from its metadata,
//   - the task's own variables, which replace all others.
//
// A task variable whose name begins with SCAGENT_ causes an error with the code BadInput.
func (d *Dir) Env(a *execution.Attempt) ([]string, error) {
	home, err := d.homeOf(a.Task)
	if err != nil {
		return nil, err
	}

	env := make([]string, 0, 15+len(a.Task.Env))
	set := func(name, value string) {
		if _, own := a.Task.Env[name]; !own {
			env = append(env, name+"="+value)
		}
	}

	set("PATH", cmp.Or(os.Getenv("PATH"), defaultPath))
	for _, name := range ofAgent {
		if v, ok := os.LookupEnv(name); ok {
			set(name, v)
		}
	}

	set("USER", d.account())
	set("LOGNAME", d.account())
	set("HOME", home)
	set("TMPDIR", d.shortTmp())
	if runtime.GOOS == "windows" {
		d.setWindowsVariables(home, set)
	}
	set("PYTHONUNBUFFERED", "1") // otherwise a python program that is stopped loses its last output
	env = d.cfg.withHostEnv(env, a)

	if t := a.Task.Terminal; t != nil && t.Type != "" {
		env = slices.DeleteFunc(env, isEntryOf("TERM"))
		set("TERM", t.Type)
	}

	env = append(env, Marks(a)...)
	setAttemptVariables(a, set)
	set(workdirName, d.Shown())
	if d.view != nil {
		set(markName, d.Scratch())
	}

	for name, value := range a.Env {
		set(name, value)
	}

	return appendTaskVariables(env, a.Task, slices.Sorted(maps.Keys(a.Task.Env)))
}

// CallEnv returns the variables that a long-running process (Resident) must set anew for each
// function call. They are a subset of Env.
func CallEnv(a *execution.Attempt) ([]string, error) {
	env := Marks(a)
	setAttemptVariables(a, func(name, value string) {
		if _, own := a.Task.Env[name]; !own {
			env = append(env, name+"="+value)
		}
	})
	return appendTaskVariables(env, a.Task, a.Task.Callee.OwnEnv)
}

// setAttemptVariables sets the variables that describe an attempt, except for its marks.
func setAttemptVariables(a *execution.Attempt, set func(name, value string)) {
	set("SCAGENT_RUN_ID", a.Run.String())
	set("SCAGENT_NODE", a.Node)
	if n := a.Task.Notes; n[taskmeta.ReuseKey] == "" || n[taskmeta.ArrayIndex] != "" { // a reuse key doesn't cover the task's position in a list
		set("SCAGENT_INDEX", strconv.Itoa(a.Index))
	}
	set("SCAGENT_SLOTS", strconv.Itoa(a.Slots))
	set("SCAGENT_SLOT", strconv.Itoa(a.Slot))

	for _, key := range []string{tasks.TraceParent, tasks.TraceState} {
		if value := a.Task.Metadata[key]; value != "" && !strings.ContainsRune(value, 0) {
			set(strings.ToUpper(key), value)
		}
	}
}

// appendTaskVariables appends the named variables of a task to env.
func appendTaskVariables(env []string, t *tasks.Task, names []string) ([]string, error) {
	for _, name := range names {
		if strings.HasPrefix(name, ownPrefix) {
			return nil, process.BadInput("can't set %s: variables that start with %s are reserved; hint: choose another name", name, ownPrefix)
		}
		if value, ok := t.Env[name]; ok {
			env = append(env, name+"="+value)
		}
	}
	return env, nil
}

// setWindowsVariables sets the variables that programs for Windows expect.
func (d *Dir) setWindowsVariables(home string, set func(name, value string)) {
	for _, name := range ofAgentOnWindows {
		if v, ok := os.LookupEnv(name); ok {
			set(name, v)
		}
	}

	set("USERNAME", d.account())
	set("USERPROFILE", home)
	set("APPDATA", filepath.Join(home, "AppData", "Roaming"))
	set("LOCALAPPDATA", filepath.Join(home, "AppData", "Local"))
	set("TEMP", d.Tmp())
	set("TMP", d.Tmp())
}

// Marks returns the two entries of Env that only the processes of this attempt have, for
// process.Spec.Marks.
func Marks(a *execution.Attempt) []string {
	return []string{
		taskIDName + "=" + a.ID.String(),
		"SCAGENT_ATTEMPT=" + strconv.FormatUint(uint64(a.N), 10),
	}
}

// Running reports which of the given programs are being run by tasks on this host. The map is keyed
// by task id.
func Running(programs []string) map[string][]string { return process.Owners(taskIDName, programs) }

// Mark returns the prefix of an environment entry that an attempt has if its SCAGENT_WORKDIR is
// below root. process.Brood uses it to find the processes of such attempts.
func Mark(root string) string { return workdirName + "=" + root + string(filepath.Separator) }

// ViewMark is like Mark, but matches the attempts that run in a View, whose SCAGENT_WORKDIR may be
// outside root.
func ViewMark(root string) string { return markName + "=" + root + string(filepath.Separator) }

// NewShortcut returns the value of Config.Shortcut for attempts in root, an absolute path.
func NewShortcut(root string) *shortcut.Links { return shortcut.New(root) }

// useShortcut gives d its link, which a spare directory keeps for its next attempt. s may be nil.
func (d *Dir) useShortcut(s *shortcut.Links) {
	d.link = s.Link(d.base, d.link)
	if d.spare != nil {
		d.spare.dir.link = d.link
	}
}

// isEntryOf returns a function that reports whether an entry of an environment sets a variable.
func isEntryOf(name string) func(entry string) bool {
	return func(entry string) bool {
		return len(entry) > len(name) && entry[len(name)] == '=' && entry[:len(name)] == name
	}
}
