package file

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/project"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Runner runs files. It may be used by any number of goroutines.
type Runner struct{ cfg workdir.Config } // constant

// New returns a Runner. It makes nothing on disk.
func New(cfg workdir.Config) *Runner { return &Runner{cfg: cfg} }

// Run runs the attempt and returns when none of its processes runs any more.
func (r *Runner) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	t := *a.Task
	if t.Setup != nil { // hide the file from the setup, so that editing it doesn't repeat the setup
		t = workdir.SetupApart(a.Task)
	}

	name := baseName(t.Name)
	if t.Project != nil && t.Name != "" { // in a project, it keeps its full path
		name = t.Name
	}

	args, err := words(t.Args)
	if err == nil && t.Content == nil {
		err = errors.New("the task is missing the content of the file to run")
	}
	if err != nil {
		return process.Failure(ctx, process.BadInput("%v", err))
	}

	t.Inputs = append(slices.Clip(t.Inputs), tasks.Input{Name: name, Mode: 0o700, Content: *t.Content})
	at := *a
	at.Task = &t
	return workdir.Run(ctx, &r.cfg, &at, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		return run(ctx, &at, name, args, d, s)
	})
}

// run runs the file, which is in d.
func run(ctx context.Context, a *execution.Attempt, name string, args []string, d *workdir.Dir, s *process.Spec) tasks.Outcome {
	t := a.Task
	head, err := readHead(ctx, a)
	if err != nil {
		return process.Failure(ctx, err)
	}

	argv := choose(name, head, t.Interpreter)
	if argv == nil {
		text := fmt.Sprintf("can't tell how to run %.80s: it has no #! line or known extension; hint: choose a program with -interpreter", name)
		return tasks.Outcome{Code: tasks.BadInput, Fault: tasks.FaultTask, Text: text}
	}

	at := "./" + name // relative, so that messages of the program are the same on every worker
	if start := project.StartOf(t); start != "" {
		below, _ := filepath.Rel(start, name) // can't fail, since both paths are local
		at = "./" + filepath.ToSlash(below)
	}
	if t.Dir != "" {
		at = filepath.Join(d.Path(), name)
	}

	var entrypoint []string
	if t.Entrypoint { // the program starts in the image's WORKDIR
		entrypoint = s.Argv
		at = path.Join(d.Shown(), name)
	}

	argv = onSystem(runtime.GOOS, name, argv, isInstalled)
	s.Argv = slices.Concat(entrypoint, argv, []string{at}, args)

	s.Door = process.DoorOf(ctx)
	ex, err := process.Run(ctx, s)
	startsInterpreter := len(argv) > 0 && len(entrypoint) == 0
	if start, ok := errors.AsType[*process.Error](err); startsInterpreter && ok && start.Code == tasks.NotFound {
		text := explainMissingInterpreter(name, s.Argv[0], t.Image)
		cause := missingInterpreter(s.Argv[0], t.Image)
		return tasks.Outcome{Code: tasks.NotFound, Exit: start.Status(), Fault: tasks.FaultStart, Text: text, Cause: cause}
	}
	if err != nil {
		return process.Failure(ctx, err)
	}
	return ex.Outcome(ctx)
}

// missingInterpreter returns the cause for a file whose interpreter was not found. image may be nil.
func missingInterpreter(interpreter string, image *tasks.Image) *tasks.Cause {
	if image == nil {
		return &tasks.Cause{Code: tasks.CauseNoInterpreter, Program: interpreter}
	}
	return &tasks.Cause{Code: tasks.CauseNoProgram, Program: interpreter, Image: image.Name}
}

// explainMissingInterpreter returns the text for a file whose interpreter was not found. image may be nil.
func explainMissingInterpreter(name, interpreter string, image *tasks.Image) string {
	if image == nil {
		return fmt.Sprintf("%.80s needs %.200q, which isn't installed on this worker; hint: install it there, or choose another with -interpreter", name, interpreter)
	}
	return fmt.Sprintf("%.200s%s%s; hint: %.80s needs it, so use another image or another -interpreter", interpreter, phrase.NotInImageText, image.Name, name)
}

// baseName returns the name that the file gets in the work directory. name may be a path of
// windows or unix, whatever this system is.
func baseName(name string) string {
	return path.Base(strings.ReplaceAll(cmp.Or(name, "file"), `\`, "/"))
}

// isInstalled reports whether a program is in the PATH of the agent.
func isInstalled(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

// words converts the task's JSON arguments to command-line arguments, with tasks.Word. It rejects
// any that contain a NUL byte.
func words(args []json.RawMessage) ([]string, error) {
	list := make([]string, len(args))
	for i, a := range args {
		w, err := tasks.Word(a)
		switch {
		case err != nil:
			return nil, fmt.Errorf("args[%d] is %.80q: %w", i, a, err)
		case strings.ContainsRune(w, 0):
			return nil, fmt.Errorf("args[%d] contains a NUL byte, which can't be passed to a program", i)
		}
		list[i] = w
	}
	return list, nil
}

// readHead reads the beginning of the file. It reads the task's content and not the file in the
// work directory, which another user may have replaced.
func readHead(ctx context.Context, a *execution.Attempt) ([]byte, error) {
	c := a.Task.Content
	if c.Blob == "" {
		return c.Inline[:min(len(c.Inline), HeadBytes)], nil
	}

	f, err := a.Open(ctx, c)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, HeadBytes))
}
