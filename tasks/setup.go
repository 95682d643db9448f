package tasks

import (
	"fmt"
	"strings"
	"time"
)

// NoWorkerLeftText ends the text of a task that all workers which match have failed to prepare. Their names precede it.
const NoWorkerLeftText = "; no other worker is left)"

// Setup prepares the directory in which a task starts. A worker runs it once, and shows the result to
// each task as a copy of its own. Each kind that runs programs can have one.
type Setup struct {
	// Line is a line for the shell, such as "npm ci".
	Line string

	// Apart says that the setup sees only Inputs and Tree, and the worker then lays the task's own inputs on
	// top. Without Apart, the setup sees the task's own inputs.
	Apart  bool
	Inputs []Input  // only with Apart
	Tree   *Content // only with Apart; as Task.Tree

	// WithoutCommit says that the setup of a repository does not see the commit, so that a new commit needs no new
	// setup. The worker lays the commit on top, below the task's own inputs. Only with Apart.
	WithoutCommit bool

	// TaskEnv names the variables of Task.Env that differ between the tasks of a run. The setup does not get them.
	TaskEnv []string

	// Timeout limits the setup. Default: the Timeout of the Options.
	Timeout time.Duration
	// Copy gives each task a plain copy of the files, even if the worker could mount an overlay. Not with an Image.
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

// checkEnvironment checks Setup and Image, and the fields that they exclude.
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
