package submit

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/original"
	"github.com/scagent/scagent/tasks/outputs"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// setProgram sets what the task runs.
func (o *Options) setProgram(t *tasks.Task, note func(string)) error {
	switch {
	case o.Shell != "":
		t.Kind = tasks.Command
		t.Shell = o.Shell
	case o.file != "":
		t.Kind = tasks.File
		t.Name = filepath.Base(o.file)
		t.Interpreter = o.interpreter
		t.Args = lists.Map(o.Operands, tasks.JSONWord)
	case o.HasCallee():
		return o.setCallee(t, note)
	case o.git != "":
		t.Kind = tasks.Git
		t.Argv = o.Operands
		return o.setRepository(t, note)
	case o.JS != "":
		source, err := readSource(o.JS)
		if err != nil {
			return fmt.Errorf("-js: %w", err)
		}
		t.Kind = tasks.JS
		t.Source = source
		t.Args = rawArgs(o.Operands)
	case o.Function != "":
		t.Kind = tasks.Function
		t.Name = o.Function
		t.Args = rawArgs(o.Operands)
	default:
		t.Kind = tasks.Command
		t.Argv = o.Operands
		t.Entrypoint = len(o.Operands) == 0 && o.image.name != ""
	}
	return nil
}

// setOutputs adds the patterns of the flags to the task. -out-always overrides an -out with the same pattern.
func (o *Options) setOutputs(t *tasks.Task) {
	always := o.outputs.Globs(outputs.Always)
	slices.Sort(always)
	isOverridden := func(p outputs.Pattern) bool {
		_, isAlways := slices.BinarySearch(always, p.Glob)
		return isAlways && p.Mode == outputs.Plain
	}

	outputs.Add(t, slices.DeleteFunc(o.outputs, isOverridden))
	o.outputs = outputs.Of(t) // with those of a task file
	t.PackOutputs = t.PackOutputs || len(o.Outputs) > 0
}

func rawArgs(args []string) []json.RawMessage {
	return lists.Map(args, func(a string) json.RawMessage { return json.RawMessage(a) })
}

// shellLines returns the argument lists that run each line in a shell.
func shellLines(lines []string) [][]string {
	return lists.Map(lines, func(l string) []string { return []string{"sh", "-c", l} })
}

// readSource returns the JavaScript source s, or the content of the file for @FILE.
func readSource(s string) (string, error) {
	path, ok := strings.CutPrefix(s, "@")
	if !ok {
		return s, nil
	}

	b, err := text.ReadFile(path, tasks.MaxSpecBytes)
	if err == nil && strings.TrimSpace(string(b)) == "" {
		err = errors.New("the source is empty")
	}
	return string(b), err
}

// maxTaskFileBytes is the size of the largest file for -task.
const maxTaskFileBytes = 64 << 20

// readTaskFile reads the file of -task. It has one of these forms:
//
//	{"task": …, "target": …, "options": …}   the body of POST /v1/tasks
//	{"kind": …}                              only the task of that body
//	{"type": …}                              a task object of strongloop/supercluster
func (o *Options) readTaskFile(path string, stdin io.Reader, r *api.SubmitRequest) error {
	var b []byte
	var err error
	if path == "-" {
		b, err = text.Read(stdin, "standard input", maxTaskFileBytes)
	} else {
		b, err = text.ReadFile(path, maxTaskFileBytes)
	}
	if err != nil {
		return fmt.Errorf("-task: %w", err)
	}

	var form struct {
		Task json.RawMessage `json:"task"`
		Kind *string         `json:"kind"`
		Type *string         `json:"type"`
	}
	if err := json.Unmarshal(b, &form); err != nil {
		return fmt.Errorf("-task: %s: want a JSON object: %w", path, atLine(b, err))
	}

	switch {
	case form.Task != nil:
		*r, err = api.ParseRequest(b)
	case form.Kind != nil:
		*r, err = api.ParseRequest(slices.Concat([]byte(`{"task":`), b, []byte("}")))
	case form.Type != nil:
		r.Task.Task, err = o.originalTask(b, filepath.Dir(path))
	default:
		err = errors.New(`want an object with "task" or "kind", or with "type" for a task of the original supercluster`)
	}
	if err != nil {
		return fmt.Errorf("-task: %s: %v", path, err) // not wrapped: it would pass for the answer of an older agent
	}
	return nil
}

// originalTask converts a task object of strongloop/supercluster. Names of files in it are relative to dir.
func (o *Options) originalTask(b []byte, dir string) (tasks.Task, error) {
	var file string
	t, err := original.Task(b, func(name string) (tasks.Content, error) {
		file = name
		if !filepath.IsAbs(name) {
			file = filepath.Join(dir, name)
		}
		return tasks.Content{}, nil
	})

	if err == nil && file != "" {
		o.taskScript = file
	}
	return t, err
}

// atLine describes an error of encoding/json, with the line of b if it is one of syntax.
func atLine(b []byte, err error) error {
	if line, syntax := text.JSONSyntax(b); syntax != nil {
		return fmt.Errorf("line %d: %w", line, syntax)
	}
	return text.JSONError(b, err, "the file")
}

// fileSources returns where the files of -in, -setup-in and -file are on this host. Files that keep their relative paths, as those of
// -in {} do, are below the current directory. Without files it returns nil.
func (o *Options) fileSources() tasks.Sources {
	if len(o.Flags.Given("in", "setup-in")) == 0 && len(o.SentFiles()) == 0 && o.file == "" {
		return nil
	}

	files := []transfer.InputFile{{Path: ".", Name: "."}}
	for _, in := range o.SentFiles() {
		if filepath.ToSlash(filepath.Clean(in.Path)) != in.Name {
			files = append(files, in)
		}
	}
	if o.file != "" {
		files = append(files, transfer.InputFile{Path: o.file, Name: filepath.Base(o.file)})
	}
	return transfer.NamedSources(files)
}

// ProgramFile returns the file of -file or of -js @FILE, or "". That of -py or -node is among SentFiles.
func (o *Options) ProgramFile() string {
	if path, isFile := strings.CutPrefix(o.JS, "@"); isFile {
		return path
	}
	return o.file
}
