// Package policy defines the limits that a worker sets for tasks, whatever a master requests. They
// come from a file and from flags on the worker's own host. Some of its types appear in scagent's
// API.
//
// The file contains one JSON object. All keys are optional, and without them everything is allowed
// and nothing is limited. An unknown key is an error. An empty list is treated like a missing one,
// which [Warnings] points out.
//
//	{
//	  "kinds": ["command", "js"],        kinds of tasks; default: all. "command" includes python and node
//	  "run_as": "builder",               user as whom tasks run
//	  "images": "require",               allow (the default) or refuse tasks with an image, or require
//	                                     one: then no program of a task runs outside an image
//	  "slot_required": true,             refuses tasks with -slots 0, which run beside all others
//	  "exec": "refuse",                  allow or refuse scagent exec; default: allow, but refuse with
//	                                     require or slot_required. It also needs the kind command
//	  "forward": "refuse",               the same for scagent forward
//	  "hide_gpus": true,                 tasks see only the GPUs that they need, by CUDA_VISIBLE_DEVICES
//	                                     and ROCR_VISIBLE_DEVICES
//	  "limits": {
//	    "wall_seconds": 3600,            run time of an attempt
//	    "grace_seconds": 60,             longest time between SIGTERM and SIGKILL
//	    "memory_bytes": 1073741824,      data size per process, RLIMIT_DATA; at least 16 MiB
//	    "processes": 512,                total for the task's user, RLIMIT_NPROC
//	    "open_files": 1024,              per process, RLIMIT_NOFILE; at least 16
//	    "file_bytes": 1073741824,        size of a file that a process writes, RLIMIT_FSIZE
//	    "output_bytes": 67108864         for each of stdout and stderr; the rest is dropped,
//	                                     and the task fails
//	  },
//	  "git": {
//	    "schemes": ["https", "ssh"],     default: all, but https, http and git with require;
//	                                     "file" works only if "kinds" allows "command"
//	    "hosts": ["github.com", "*.example.org"],  default: all
//	    "credentials": "store --file=/etc/scagent/git"   credential helper for https; default:
//	                                     none. It is used only if the pool has a secret. Tasks
//	                                     can query it too
//	  },
//	  "env": {
//	    "allow": ["CI", "APP_*"],        variables that a task may set; default: all
//	    "refuse": ["LD_*"]               variables that it may not set
//	  },
//	  "dirs": ["/srv/work"],             directories that -dir and -mount may use, including their
//	                                     subdirectories; default: all
//	  "mounts": ["/srv/work/data"]       the same for -mount alone; default: all, but none with require
//	}
//
// The limits on memory, processes, open files and file size work only on Linux. A task's commands,
// including those in a git task, can set any variable themselves, so "env" only prevents mistakes.
package policy

import (
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// MaxFileBytes is the maximum size of a policy file.
const MaxFileBytes = 1 << 20

// Policy says what tasks may do. The zero Policy allows everything.
type Policy struct {
	Kinds  []tasks.Kind `json:"kinds,omitempty"`
	RunAs  string       `json:"run_as,omitempty"`
	Limits Limits       `json:"limits,omitzero"`
	Git    Git          `json:"git,omitzero"`
	Env    Env          `json:"env,omitzero"`
	Dirs   []string     `json:"dirs,omitempty"`

	SlotRequired bool `json:"slot_required,omitempty"`
	HideGPUs     bool `json:"hide_gpus,omitempty"`

	// Images says whether tasks may use container images: "allow" (the default), "refuse" or
	// "require". With "require", no program of a task runs outside an image.
	Images string `json:"images,omitempty"`
	// Mounts lists the directories that tasks may mount in their images, including subdirectories.
	// A mount must also be allowed by Dirs. An empty list allows every directory, or none if images
	// are required.
	Mounts []string `json:"mounts,omitempty"`

	// Exec and Forward decide whether submitters may run extra commands inside tasks, and connect
	// to the worker's loopback interface. Each is "allow" or "refuse". The default is to allow,
	// unless images or slots are required. Both also need Kinds to allow command tasks.
	Exec    string `json:"exec,omitempty"`
	Forward string `json:"forward,omitempty"`
}

// Limits restricts the resources of an attempt. A value of 0 means no limit.
type Limits struct {
	WallSeconds  float64 `json:"wall_seconds,omitempty"`
	GraceSeconds float64 `json:"grace_seconds,omitempty"`
	MemoryBytes  int64   `json:"memory_bytes,omitempty"`
	Processes    int64   `json:"processes,omitempty"`
	OpenFiles    int64   `json:"open_files,omitempty"`
	FileBytes    int64   `json:"file_bytes,omitempty"`
	OutputBytes  int64   `json:"output_bytes,omitempty"`
}

// Wall returns the bound of an attempt's run time, 0 if there is none.
func (l Limits) Wall() time.Duration { return time.Duration(l.WallSeconds * float64(time.Second)) }

// Grace returns GraceSeconds as a duration; 0 is no limit.
func (l Limits) Grace() time.Duration { return time.Duration(l.GraceSeconds * float64(time.Second)) }

// Git says which repositories may be cloned. An empty list places no restriction, except that
// requiring images limits the schemes (see [Policy.GitSchemes]).
type Git struct {
	Schemes []string `json:"schemes,omitempty"`
	Hosts   []string `json:"hosts,omitempty"`
	// Credentials is a credential helper, as in git's credential.helper.
	Credentials string `json:"credentials,omitempty"`
}

// Env says which variables a task may set. A name that ends with * stands for all names with that
// beginning.
type Env struct {
	Allow  []string `json:"allow,omitempty"`
	Refuse []string `json:"refuse,omitempty"`
}

// Refusal is an error that says why this worker won't run a task. Code is a stable identifier for
// programs, and Text is a sentence for people.
type Refusal struct{ Code, Text string }

// Codes of refusals.
const (
	KindNotAllowed = "kind_not_allowed"
	EnvNotAllowed  = "env_not_allowed"
	DirNotAllowed  = "dir_not_allowed"

	ImageNotAllowed = "image_not_allowed"
	ImageRequired   = "image_required"
	MountNotAllowed = "mount_not_allowed"

	ExecNotAllowed    = "exec_not_allowed"
	ForwardNotAllowed = "forward_not_allowed"
)

// Error returns "code: text".
func (r *Refusal) Error() string { return r.Code + ": " + r.Text }

// Load reads a policy file.
func Load(path string) (Policy, error) {
	b, err := text.ReadFile(path, MaxFileBytes)
	if err != nil {
		return Policy{}, err
	}

	p, err := Parse(b)
	if err != nil {
		return Policy{}, fmt.Errorf("%s: %w", path, err)
	}
	return p, nil
}

// Parse reads the contents of a policy file.
func Parse(b []byte) (Policy, error) {
	if len(b) > MaxFileBytes {
		return Policy{}, fmt.Errorf("more than %d bytes", MaxFileBytes)
	}

	var p Policy
	d, err := decode(b, &p)
	if err != nil {
		described := text.JSONError(b, err, "the policy")
		if line := errorLine(b, err); line > 0 {
			described = fmt.Errorf("line %d: %w", line, described)
		}
		return Policy{}, fmt.Errorf("%w; hint: see the valid keys with: scagent help policy", described)
	}

	if _, err := d.Token(); err != io.EOF {
		line, _ := text.JSONSyntax(b)
		return Policy{}, fmt.Errorf("line %d: unexpected text after the object", line)
	}
	return p, p.Validate()
}

// Validate returns an error for the first invalid setting.
func (p *Policy) Validate() error {
	for _, k := range p.Kinds {
		if k.HasCallee() {
			return fmt.Errorf("kinds: %s can run any program, so it is part of the kind command; hint: write command instead", k)
		}
		if !slices.Contains([]tasks.Kind{tasks.Command, tasks.File, tasks.Git, tasks.JS, tasks.Function}, k) {
			return fmt.Errorf("kinds: unknown kind %.40q: expected command, file, git, js or function", k)
		}
	}

	l := &p.Limits
	for name, seconds := range map[string]float64{"wall_seconds": l.WallSeconds, "grace_seconds": l.GraceSeconds} {
		if !(seconds >= 0 && seconds <= 1e9) { // also rejects NaN
			return fmt.Errorf("limits: %s is %v, expected 0 to 1e9", name, seconds)
		}
	}

	counts := []struct {
		name         string
		value, least int64
	}{
		{"memory_bytes", l.MemoryBytes, 16 << 20},
		{"processes", l.Processes, 1},
		{"open_files", l.OpenFiles, 16},
		{"file_bytes", l.FileBytes, 1},
		{"output_bytes", l.OutputBytes, 1},
	}
	for _, n := range counts {
		switch {
		case n.value != 0 && n.value < n.least:
			return fmt.Errorf("limits: %s is %d, expected 0 for none, or at least %d", n.name, n.value, n.least)
		case n.value != 0 && n.name != "output_bytes" && runtime.GOOS != "linux":
			return fmt.Errorf("limits: %s works only on Linux", n.name)
		}
	}

	for _, s := range p.Git.Schemes {
		if !slices.Contains([]string{"https", "http", "ssh", "git", "file"}, s) {
			return fmt.Errorf("git: unknown scheme %.40q: expected https, http, ssh, git or file", s)
		}
	}

	for _, d := range p.Dirs {
		if !filepath.IsAbs(d) {
			return fmt.Errorf("dirs: %.80q is not an absolute path", d)
		}
	}

	for _, n := range slices.Concat(p.Env.Allow, p.Env.Refuse) {
		innerStar := strings.Contains(strings.TrimSuffix(n, "*"), "*")
		if n == "" || innerStar || strings.ContainsAny(n, "=\x00") {
			return fmt.Errorf("env: invalid name %.40q: expected a variable name, or a prefix followed by *", n)
		}
	}

	if err := p.validateMounts(); err != nil {
		return err
	}
	if err := p.validateEntries(); err != nil {
		return err
	}
	return p.validateImages()
}

// Allows reports whether the worker runs tasks of kind k. A Python or Node.js function can do
// anything that a command can, so the "command" entry in Kinds covers all three.
func (p *Policy) Allows(k tasks.Kind) bool {
	if k.HasCallee() {
		k = tasks.Command
	}
	return len(p.Kinds) == 0 || slices.Contains(p.Kinds, k)
}

// Check returns a *Refusal if this worker does not run the task. It does not block. If it returns
// nil, the caller must call CheckDir and ResolveMount too before the task runs.
func (p *Policy) Check(t *tasks.Task) error {
	if !p.Allows(t.Kind) {
		return &Refusal{KindNotAllowed, fmt.Sprintf("this worker doesn't allow %s tasks", t.Kind)}
	}
	if t.Ship != "" && !p.Allows(tasks.File) {
		return &Refusal{KindNotAllowed, "this worker doesn't allow file tasks, so it can't run shipped binaries"}
	}
	if t.Kind.HasCallee() && t.URL != "" && !p.Allows(tasks.Git) {
		return &Refusal{KindNotAllowed, "this worker doesn't allow git tasks, so it can't run functions from a repository"}
	}
	if err := p.checkImage(t); err != nil {
		return err
	}

	if t.HostHome && !p.AllowsVariable("HOME") {
		return &Refusal{EnvNotAllowed, "this worker doesn't let tasks set HOME; hint: remove -host-home"}
	}
	for name := range t.Env {
		if !p.AllowsVariable(name) {
			return &Refusal{EnvNotAllowed, fmt.Sprintf("this worker doesn't let tasks set the variable %.80q", name)}
		}
	}

	return p.checkDir(t.Dir, filepath.Clean)
}

// AllowsVariable reports whether tasks may set or inherit an environment variable.
func (p *Policy) AllowsVariable(name string) bool {
	return (len(p.Env.Allow) == 0 || matches(p.Env.Allow, name)) && !matches(p.Env.Refuse, name)
}

// CheckDir repeats the check of the directory with symbolic links resolved, since they must not lead
// out of the allowed directories. It may block as long as the file system does. It only prevents
// mistakes: a task that may run commands can create a link later.
func (p *Policy) CheckDir(t *tasks.Task) error { return p.checkDir(t.Dir, resolveLinks) }

// resolveLinks returns path with its symbolic links resolved, or just cleaned if they can't be
// resolved.
func resolveLinks(path string) string {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	return filepath.Clean(path)
}

// allowsDir reports whether list is empty, or contains dir or one of its ancestors. resolve is
// applied to the entries of list, but not to dir.
func allowsDir(list []string, dir string, resolve func(string) string) bool {
	return len(list) == 0 || slices.ContainsFunc(list, func(allowed string) bool {
		rel, err := filepath.Rel(resolve(allowed), dir)
		return err == nil && (rel == "." || filepath.IsLocal(rel))
	})
}

func (p *Policy) checkDir(dir string, resolve func(string) string) error {
	if dir == "" || len(p.Dirs) == 0 {
		return nil
	}

	if allowsDir(p.Dirs, resolve(dir), resolve) {
		return nil
	}
	return &Refusal{DirNotAllowed, fmt.Sprintf("this worker doesn't allow tasks in %.200q, only under %s", dir, strings.Join(p.Dirs, ", "))}
}

func matches(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool {
		prefix, wildcard := strings.CutSuffix(n, "*")
		return n == name || wildcard && strings.HasPrefix(name, prefix)
	})
}
