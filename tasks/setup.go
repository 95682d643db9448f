package tasks

import (
	"fmt"
	"strings"
	"time"
)

// Setup is a command that prepares a task's work directory, for example by installing dependencies.
// A worker runs it once, and gives each task its own copy of the result. Most programs set only
// Line. Tasks of the kinds Function and JS can't have a setup.
type Setup struct {
	// Line is the shell command, such as "npm ci". It is required.
	Line string

	// Apart makes the setup see only the Inputs and Tree below. The worker then adds the task's own
	// inputs on top of the result. Default: false, so the setup sees the task's inputs.
	Apart  bool
	Inputs []Input  // the setup's files; requires Apart
	Tree   *Content // the setup's directories, as in Task.Tree; requires Apart

	// WithoutCommit hides the repository's files from the setup of a Git task, so that a new commit
	// needs no new setup. The worker adds the commit's files on top of the result, and then the
	// task's own inputs. It requires Apart.
	WithoutCommit bool

	// TaskEnv lists the variables in Task.Env that differ between the tasks of a job. The setup
	// does not get them.
	TaskEnv []string

	// Timeout limits how long the setup may run. Default: Options.Timeout.
	Timeout time.Duration
	// Copy gives each task a plain copy of the files, even if the worker could mount an overlay. It
	// can't be combined with Task.Image.
	Copy bool
}

// validate returns an error for the first invalid field of s, which may be nil.
func (s *Setup) validate() error {
	if s == nil {
		return nil
	}

	if strings.TrimSpace(s.Line) == "" {
		return bad("setup is empty, expected a shell command, such as \"npm ci\"")
	}
	if err := checkText(s.Line); err != nil {
		return bad("setup %v", err)
	}
	if s.Timeout < 0 {
		return bad("the setup timeout is %v, expected 0 or more", s.Timeout)
	}

	hasFiles := len(s.Inputs) > 0 || s.Tree != nil
	if hasFiles && !s.Apart {
		return bad("the setup has files of its own; hint: set Setup.Apart")
	}
	if s.WithoutCommit && !s.Apart {
		return bad("a setup without the commit sees only files of its own; hint: set Setup.Apart")
	}
	if err := s.Tree.validate(); err != nil {
		return bad("the tree of the setup %v", err)
	}
	return checkInputs("setup_inputs", s.Inputs)
}

// checkEnvironment validates t.Setup and t.Image, and rejects fields that can't be combined with
// them.
func (t *Task) checkEnvironment() error {
	if t.Entrypoint && t.Image == nil {
		return bad("entrypoint needs an image")
	}
	if err := t.checkMounts(); err != nil {
		return err
	}
	if t.Setup == nil && t.Image == nil {
		return nil
	}

	if !t.Kind.RunsPrograms() {
		return bad("a %s task can't have a setup or an image (only command, file, git, python and node tasks can)", t.Kind)
	}
	if t.Dir != "" {
		return bad("a task with a setup or an image can't have dir, because it must run in its work directory")
	}
	if t.Setup != nil && t.Setup.WithoutCommit && t.URL == "" {
		return bad("a %s task can't have setup_without_commit (only git tasks can)", t.Kind)
	}
	if t.Setup != nil && t.Setup.Copy && t.Image != nil {
		return bad("setup_copy can't be used with an image, which always runs in an overlay")
	}

	if err := t.Setup.validate(); err != nil {
		return err
	}
	if err := t.Image.validate(); err != nil {
		return fmt.Errorf("%w: %v", ErrBadTask, err)
	}
	return nil
}
