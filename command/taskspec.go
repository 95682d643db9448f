package command

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/original"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// request makes the request of submit, without the options of setOptions. It reads files and the beginning of standard input, and
// changes nothing anywhere. Large contents are left to p.send.
func (o *submitOptions) request(stdin io.Reader, p *packer) (*api.SubmitRequest, error) {
	r := &api.SubmitRequest{}
	t := &r.Task.Task
	if o.task != "" {
		if err := readTaskFile(o.task, stdin, p, r); err != nil {
			return nil, err
		}
	} else if err := o.setProgram(t, p); err != nil {
		return nil, err
	}
	if err := o.setExtras(t, stdin, p); err != nil {
		return nil, err
	}
	if len(o.flags.given(targetFlags...)) > 0 {
		r.Target = o.target
	}
	return r, nil
}

// setProgram sets what the task runs.
func (o *submitOptions) setProgram(t *tasks.Task, p *packer) error {
	switch {
	case o.shell != "":
		t.Kind, t.Shell = tasks.Command, o.shell
	case o.file != "":
		t.Kind, t.Name, t.Interpreter = tasks.File, filepath.Base(o.file), o.interpreter
		t.Args = each(o.operands, tasks.JSONWord)
		t.Content = &tasks.Content{}
		if err := p.packScript(o.file, t.Content); err != nil {
			return fmt.Errorf("-file: %w", err)
		}
	case o.git != "":
		t.Kind, t.URL, t.Ref, t.Argv = tasks.Git, o.git, o.ref, o.operands
		t.NoSubmodules = o.noSubs
		t.Pre, t.Post = shellLines(o.pre), shellLines(o.post)
	case o.js != "":
		source, err := readSource(o.js)
		if err != nil {
			return fmt.Errorf("-js: %w", err)
		}
		t.Kind, t.Source, t.Args = tasks.JS, source, rawArgs(o.operands)
	case o.function != "":
		t.Kind, t.Name, t.Args = tasks.Function, o.function, rawArgs(o.operands)
	default:
		t.Kind, t.Argv = tasks.Command, o.operands
	}
	return nil
}

// setExtras sets the files, variables and standard input of the task.
func (o *submitOptions) setExtras(t *tasks.Task, stdin io.Reader, p *packer) error {
	if len(o.env) > 0 {
		t.Env = withEnv(t.Env, o.env)
	}
	t.Dir = cmp.Or(o.dir, t.Dir)
	for _, pattern := range o.outputs {
		if !slices.Contains(o.always, pattern) {
			t.Outputs = append(t.Outputs, pattern)
		}
	}
	t.OutputsAlways = append(t.OutputsAlways, o.always...)
	t.PackOutputs = t.PackOutputs || len(o.outputs) > 0

	begun := time.Now()
	var err error
	if o.inputs, err = o.expand(o.inputs); err == nil {
		err = o.pack(t, o.inputs, p)
	}
	if err != nil {
		return fmt.Errorf("-in: %w", err)
	}

	sources := slices.Clip(o.inputs)
	if o.file != "" {
		sources = append(sources, inputFile{path: o.file, name: t.Name})
	}
	o.sent = sentFrom(begun, sources)
	o.recordSent(t, o.sent)

	if o.stdin {
		if f, ok := stdin.(*os.File); ok && !o.detach {
			return p.packStdin(f, t)
		}
		t.Stdin = &tasks.Content{} // read to its end: a detached command cannot send the rest later
		return p.packReader("standard input", stdin, t.Stdin)
	}
	return nil
}

// withEnv returns the variables of env and more. Values of more take precedence.
func withEnv(env, more map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, env)
	maps.Copy(all, more)
	return all
}

// setOptions sets the options that were given, after findJobs. The file of -task may have others.
func (o *submitOptions) setOptions(s *api.OptionsSpec) {
	given, slots := &o.options, max(0, o.options.Slots)
	for name, set := range map[string]func(){
		"name":         func() { s.Name = given.Name },
		"keep":         func() { s.Keep = o.keepAt },
		"timeout":      func() { s.TimeoutSeconds = given.Timeout.Seconds() },
		"attempts":     func() { s.Attempts = &given.Attempts },
		"retry":        func() { s.Retry = given.Retry },
		"retry-wait":   func() { s.RetryWaitSeconds = inSeconds(given.RetryWait) },
		"priority":     func() { s.Priority = given.Priority },
		"slots":        func() { s.Slots, s.AllSlots = &slots, given.Slots == tasks.AllSlots },
		"need":         func() { s.Need = &o.need },
		"wait-workers": func() { s.WaitWorkersSeconds = inSeconds(given.WaitWorkers) },
		"give-up":      func() { s.GiveUpSeconds = inSeconds(given.GiveUp) },
		"grace":        func() { s.GraceSeconds = inSeconds(given.Grace) },
		"pause":        func() { s.PauseSeconds = o.pause.Seconds() },
		"after":        func() { s.After = o.idsOf(o.after) },
		"after-any":    func() { s.AfterAny = o.idsOf(o.afterAny) },
		"at":           func() { s.At, s.Zone = o.at, cmp.Or(s.Zone, calendar.LocalZone()) },
		"every":        func() { s.Every, s.Zone = o.every, cmp.Or(s.Zone, calendar.LocalZone()) },
		"key":          func() { s.Key = o.key },
		"expect":       func() { s.Expect, s.ExpectAll = given.Expect, given.ExpectAll },
	} {
		if o.flags.isSet(name) {
			set()
		}
	}
	if o.detach && s.WaitWorkersSeconds == nil {
		s.WaitWorkersSeconds = inSeconds(tasks.DetachedWait)
	}
}

// inSeconds returns a duration as options of the API have it.
func inSeconds(d time.Duration) *float64 {
	n := d.Seconds()
	return &n
}

func rawArgs(args []string) []json.RawMessage {
	return each(args, func(a string) json.RawMessage { return json.RawMessage(a) })
}

// shellLines returns the argument lists that run each line in a shell.
func shellLines(lines []string) [][]string {
	return each(lines, func(l string) []string { return []string{"sh", "-c", l} })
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
func readTaskFile(path string, stdin io.Reader, p *packer, r *api.SubmitRequest) error {
	b, err := []byte(nil), error(nil)
	if path == "-" {
		b, err = text.Read(stdin, "standard input", maxTaskFileBytes)
	} else {
		b, err = text.ReadFile(path, maxTaskFileBytes)
	}
	if err != nil {
		return fmt.Errorf("-task: %w", err)
	}
	var form struct {
		Task json.RawMessage
		Kind *string
		Type *string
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
		r.Task.Task, err = originalTask(b, filepath.Dir(path), p)
	default:
		err = errors.New(`want an object with "task" or "kind", or with "type" for a task of the original supercluster`)
	}
	if err != nil {
		return fmt.Errorf("-task: %s: %w", path, err)
	}
	return nil
}

// originalTask converts a task object of strongloop/supercluster. Names of files in it are relative to dir.
func originalTask(b []byte, dir string, p *packer) (tasks.Task, error) {
	var file string
	t, err := original.Task(b, func(name string) (tasks.Content, error) {
		file = name
		if !filepath.IsAbs(name) {
			file = filepath.Join(dir, name)
		}
		return tasks.Content{}, nil
	})
	if err == nil && file != "" {
		err = p.packScript(file, t.Content)
	}
	return t, err
}

// atLine adds the line of b to a syntax error of encoding/json.
func atLine(b []byte, err error) error {
	if line, syntax := text.JSONSyntax(b); syntax != nil {
		return fmt.Errorf("line %d: %w", line, syntax)
	}
	return err
}

// explainOlderAgent replaces the error of an agent that does not know -out-always.
func explainOlderAgent(err error) error {
	if err == nil || !strings.Contains(err.Error(), `unknown field "outputs_always`) {
		return err
	}
	return errors.New("-out-always needs a newer scagent on the agent that keeps the job; upgrade and restart that agent, or use -out")
}
