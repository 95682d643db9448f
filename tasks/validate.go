package tasks

import (
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks/internal/giturl"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

var envName = text.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

func bad(format string, a ...any) error {
	return fmt.Errorf("%w: %s", ErrBadTask, fmt.Sprintf(format, a...))
}

// Validate returns an error for the first invalid field of t. A field is invalid if it is missing,
// or has a value with which the task couldn't run on any worker. Most fields are also invalid if
// they don't apply to t.Kind. The error wraps ErrBadTask, and says which field it is.
func (t *Task) Validate() error {
	if err := t.checkKind(); err != nil {
		return err
	}
	if err := t.checkFields(); err != nil {
		return err
	}
	if err := t.checkArgs(); err != nil {
		return err
	}

	if giturl.HasCredentials(t.URL) {
		return bad("the repository URL %v", giturl.ErrCredentials)
	}
	if t.InputText != phrase.Line(t.InputText) {
		return bad("input_text is %.80q, expected one line of at most %d bytes", t.InputText, MaxLineBytes)
	}
	for _, in := range t.JobInputs {
		if err := CheckRemotePath(in.Pattern); err != nil {
			return bad("job_inputs: %v", err)
		}
	}
	if t.Checkpoint != nil && (len(t.Checkpoint.From) > 0 || t.Checkpoint.Work != "") {
		return bad("Checkpoint.From and Checkpoint.Work must be empty, because the master sets them")
	}
	if !isOwner(t.Owner) {
		return bad("the owner is %.80q, expected one line of at most %d bytes", t.Owner, MaxLineBytes)
	}
	if t.By != phrase.Line(t.By) {
		return bad("the submitting user is %.80q, expected one line of at most %d bytes", t.By, MaxLineBytes)
	}

	return t.checkValues()
}

// Runnable is for scagent's own use. It repeats on the worker the checks of Validate that are
// needed to run t. It allows fields that don't apply to t.Kind, because stored tasks may
// have them.
func (t *Task) Runnable() error {
	if err := t.checkKind(); err != nil {
		return err
	}
	return t.checkValues()
}

func (t *Task) checkKind() error {
	const kinds = "expected one of command, file, git, function, js, python, node"
	switch t.Kind {
	case Command, File, Git, Function, JS, Python, Node:
		return nil
	case "":
		return bad("task.kind is missing, " + kinds)
	}
	return bad("task.kind is %.80q, "+kinds, t.Kind)
}

// checkFields returns an error if the kind needs a field that is missing, or does not use
// one that is set.
func (t *Task) checkFields() error {
	// The fields that only some kinds use. The table is local and has plain values: with
	// functions or reflection, t would move to the heap, which takes a noticeable part of the
	// time of a short task.
	fields := []struct {
		set      bool
		kinds    string // the kinds that use the field
		required bool   // the field is required by the one kind that uses it
		name     string // the field's name in the HTTP API
	}{
		{len(t.Argv) > 0, "command, git", false, "argv"},
		{t.Shell != "", "command, git", false, "shell"},
		{t.Name != "", "file, function, python, node", false, "name"},
		{len(t.Args) > 0, "file, function, js, python, node", false, "args"},
		{t.Ship != "", "function", false, "ship"},
		{t.ArgInBlob, "function", false, "arg_in_blob"},
		{len(t.Packed) > 0, "function", false, "packed"},
		{t.Content != nil && (t.Kind != Function || t.Content.Blob == ""), "file", true, "content_base64 or blob"}, // Content is two fields in the HTTP API
		{t.Interpreter != "" && (t.Kind != Command || t.Shell == ""), "file, python, node", false, "interpreter"},
		{t.URL != "" && !t.Kind.HasCallee(), "git", true, "url"}, // the URL is optional for Python and Node tasks
		{t.Ref != "", "git, python, node", false, "ref"},
		{len(t.Pre) > 0, "git", false, "pre"},
		{len(t.Post) > 0, "git", false, "post"},
		{t.NoSubmodules, "git, python, node", false, "no_submodules"},
		{len(t.JobInputs) > 0, "command, file, git, python, node", false, "job_inputs"},
		{len(t.OutputsTemp) > 0, "command, file, git, python, node", false, "outputs_temp"},
		{len(t.SecretEnv) > 0, "command, file, git, python, node", false, "secret_env"},
		{t.OwnHome, "command, file, git, python, node", false, "own_home"},
		{t.HostHome, "command, file, git, python, node", false, "host_home"},
		{t.Entrypoint, "command, file", false, "entrypoint"},
		{t.Terminal != nil, "command, file, git", false, "terminal"},
		{t.Source != "", "js", true, "source"},
		{t.Callee != nil, "python, node", false, "callee"},
	}

	for _, f := range fields {
		switch {
		case f.set && !strings.Contains(f.kinds, string(t.Kind)):
			return bad("task.%s doesn't apply to a %s task, only to %s", f.name, t.Kind, f.kinds)
		case !f.set && f.required && f.kinds == string(t.Kind):
			return bad("task.%s is required for a %s task", f.name, t.Kind)
		}
	}

	if t.HostHome && (t.Image != nil || t.OwnHome) {
		return bad("task.host_home can't be combined with task.image or task.own_home, which set another home")
	}
	return nil
}

func (t *Task) checkArgs() error {
	if t.ArgInBlob && (t.Content == nil || len(t.Args) > 0) {
		return bad("task.arg_in_blob needs task.blob, and no task.args")
	}

	size := 0
	for i, a := range t.Args {
		size += len(a) + 1
		if t.Kind != File {
			continue
		}
		if _, err := Word(a); err != nil {
			return bad("task.args[%d] is %.80s, but the arguments of a file task must be strings", i, a)
		}
	}

	if size > MaxValueBytes {
		return bad("task.args is %d bytes long, but the limit is %d; hint: send them as an input file", size, MaxValueBytes)
	}
	return nil
}

// checkValues checks the values of all fields, whether or not the kind uses them.
func (t *Task) checkValues() error {
	switch t.Kind {
	case Command, Git:
		if (len(t.Argv) == 0) == (t.Shell == "") && !t.runsImageCommand() {
			return bad("a %s task needs either argv or shell", t.Kind)
		}
	case Function:
		if t.Name == "" {
			return bad("a function task needs the function's name")
		}
		if t.Ship != "" && (len(t.Inputs) != 1 || t.Inputs[0].Blob == "") {
			return bad("task.ship needs one input, the blob of the program")
		}
	case Python, Node:
		if err := t.checkCallee(); err != nil {
			return err
		}
	}

	if err := t.checkCommand(); err != nil {
		return err
	}
	if err := t.checkContents(); err != nil {
		return err
	}
	if err := t.checkEnvironment(); err != nil {
		return err
	}
	if err := t.checkProject(); err != nil {
		return err
	}
	if err := t.checkCheckpoint(); err != nil {
		return err
	}
	if err := checkInputs("inputs", t.Inputs); err != nil {
		return err
	}
	return t.checkOutputs()
}

// runsImageCommand reports whether t has no command of its own, and runs its image's CMD instead.
func (t *Task) runsImageCommand() bool {
	hasCommand := len(t.Argv) > 0 || t.Shell != ""
	return t.Kind == Command && t.Entrypoint && !hasCommand
}

func (t *Task) checkCommand() error {
	if len(t.Argv) > 0 && t.Argv[0] == "" {
		return bad("argv[0] is empty, expected the program to run")
	}
	for i, a := range t.Argv {
		if err := checkText(a); err != nil {
			return bad("argv[%d] %v", i, err)
		}
	}

	if err := checkText(t.Shell); err != nil {
		return bad("shell %v", err)
	}

	for k, v := range t.Env {
		if !envName.MatchString(k) {
			return bad("invalid variable name %q in env: expected letters, digits and _", k)
		}
		if err := checkText(v); err != nil {
			return bad("env %s %v", k, err)
		}
	}
	if err := t.checkSecretEnv(); err != nil {
		return err
	}

	if t.Dir != "" && (!filename.IsAbsSomewhere(t.Dir) || strings.ContainsRune(t.Dir, 0)) {
		return bad("dir is %q, expected an absolute path on the worker", t.Dir)
	}
	return nil
}

// checkSecretEnv validates t.SecretEnv. Its errors never quote an invalid name, because that may be
// a misplaced secret.
func (t *Task) checkSecretEnv() error {
	for name, value := range t.SecretEnv {
		if !envName.MatchString(name) {
			return bad("secret_env has an invalid name, expected letters, digits and _")
		}
		if value == taskmeta.RemovedSecret {
			return bad("the secret %s was removed, because the job is older than -retain; hint: add -secret-env %[1]s", name)
		}
		if err := checkText(value); err != nil {
			return bad("secret_env %s %v", name, err)
		}
		if _, isPlain := t.Env[name]; isPlain {
			return bad("%s can't be in both env and secret_env", name)
		}
	}
	return nil
}

// checkText checks a string that a program receives as an argument or in its environment.
func checkText(s string) error {
	if strings.IndexByte(s, 0) >= 0 {
		return fmt.Errorf("contains a NUL byte, which can't be passed to a program")
	}
	if len(s) >= MaxArgvBytes {
		return fmt.Errorf("is %d bytes long, but the limit is %d; hint: send it as standard input or a file", len(s), MaxArgvBytes-1)
	}
	return nil
}

func (t *Task) checkContents() error {
	contents := [...]struct {
		name    string
		content *Content
	}{
		{"stdin", t.Stdin},
		{"content", t.Content},
		{"tree", t.Tree},
	}
	for _, c := range contents {
		if err := c.content.validate(); err != nil {
			return bad("%s %v", c.name, err)
		}
	}

	if t.StdinStream != "" && (t.Stdin != nil || !IsHash(t.StdinStream)) {
		return bad("stdin_stream is %.80q, expected 64 hexadecimal digits, and no other standard input", t.StdinStream)
	}
	return t.checkTerminal()
}

func (c *Content) validate() error {
	switch {
	case c == nil || c.Blob == "":
		return nil
	case !IsHash(c.Blob):
		return fmt.Errorf("has the blob %.80q, expected 64 hexadecimal digits", c.Blob)
	case c.Size < 0:
		return fmt.Errorf("has a negative size")
	}
	return nil
}

// checkInputs checks a list of files. field is its name in the API.
func checkInputs(field string, inputs []Input) error {
	if len(inputs) > MaxInputs {
		return bad("%s has %d files, but the limit is %d; hint: pack them into an archive", field, len(inputs), MaxInputs)
	}

	seen := map[string]bool{}
	for i := range inputs {
		in := &inputs[i]
		if err := CheckRemoteName(in.Name); err != nil {
			return bad("%s[%d]: %v", field, i, err)
		}

		if seen[path.Clean(in.Name)] {
			return bad("%s[%d]: the name %q appears twice", field, i, in.Name)
		}
		seen[path.Clean(in.Name)] = true

		unknownBits := in.Mode&^FileModes != 0
		twoTypes := fs.FileMode(in.Mode).Type() == fs.ModeDir|fs.ModeSymlink
		if unknownBits || twoTypes {
			return bad("%s[%d]: mode is %s, expected permission bits of a file, a directory or a symbolic link", field, i, fs.FileMode(in.Mode))
		}

		if err := in.validate(); err != nil {
			return bad("%s[%d]: content %v", field, i, err)
		}
	}
	return nil
}

func (t *Task) checkOutputs() error {
	if err := checkPatterns("outputs", t.Outputs); err != nil {
		return err
	}
	if err := checkPatterns("outputs_temp", t.OutputsTemp); err != nil {
		return err
	}
	return checkPatterns("outputs_always", t.OutputsAlways)
}

// checkPatterns validates a list of output patterns. field is the list's name in the HTTP API.
func checkPatterns(field string, patterns []string) error {
	for i, o := range patterns {
		if err := CheckRemotePath(o); err != nil {
			return bad("%s[%d]: %v", field, i, err)
		}
		if _, err := path.Match(o, ""); err != nil {
			return bad("%s[%d]: invalid pattern %q; hint: check for a [ without its ]", field, i, o)
		}
	}
	return nil
}

// CheckName returns an error if name is not valid as Input.Name on this system. It must be a path
// that CheckPath accepts, and contain no control characters. Files with other names can be sent in
// a tree; see package tasks/tree.
func CheckName(name string) error {
	if err := CheckRemoteName(name); err != nil {
		return err
	}
	return checkLocal(name)
}

// CheckRemoteName is like CheckName, but for a file on another host. It skips the checks that
// depend on this operating system, as CheckRemotePath does.
func CheckRemoteName(name string) error {
	if strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return fmt.Errorf("the file name %.200q contains control characters", name)
	}
	return CheckRemotePath(name)
}

// CheckPath returns an error if name is not a valid path in a work directory on this system. It
// must be relative, stay inside the directory, and not exceed MaxNameBytes or MaxNameParts. It may
// contain any bytes that a file name can have.
func CheckPath(name string) error {
	if err := CheckRemotePath(name); err != nil {
		return err
	}
	return checkLocal(name)
}

// checkLocal checks a name by the rules of this system. On Windows, names such as C:x and NUL are outside of
// every directory.
func checkLocal(name string) error {
	if !filepath.IsLocal(filepath.FromSlash(name)) {
		return leavesError(name)
	}
	return nil
}

func leavesError(name string) error {
	return fmt.Errorf("the file name %.200q points outside the work directory; hint: use a relative path inside it", name)
}

// CheckRemotePath is like CheckPath, but for a file on another host, so its result is the same on
// all operating systems. A host must still call CheckPath before it opens a file by that name.
func CheckRemotePath(name string) error {
	clean := path.Clean(name)
	switch {
	case clean == ".":
		return fmt.Errorf("the file name is empty")
	case len(name) > MaxNameBytes:
		return fmt.Errorf("a file name is %d bytes long, but the limit is %d", len(name), MaxNameBytes)
	case strings.ContainsRune(name, 0):
		return fmt.Errorf("the file name %.200q contains a NUL byte", name)
	case path.IsAbs(clean), clean == "..", strings.HasPrefix(clean, "../"):
		return leavesError(name)
	}

	if n := strings.Count(name, "/") + 1; n > MaxNameParts {
		return fmt.Errorf("the file name %.40q… is %d directories deep, but the limit is %d; hint: pack it into an archive", name, n, MaxNameParts)
	}
	for part := range strings.SplitSeq(name, "/") {
		if len(part) > 255 {
			return fmt.Errorf("the file name %.40q… has a component longer than 255 bytes", name)
		}
	}
	return nil
}

// IsHash reports whether s has the form of a blob's name: a SHA-256 hash as 64 lower-case
// hexadecimal digits.
func IsHash(s string) bool { return len(s) == 64 && strings.Trim(s, "0123456789abcdef") == "" }
