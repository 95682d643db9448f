package transfer

import "github.com/scagent/scagent/tasks"

// Files points to the fields of a task, or of its setup, that receive packed files. The Packer
// keeps updating them until the uploads have finished.
type Files struct {
	Inputs *[]tasks.Input
	Tree   **tasks.Content
}

// FilesOfTask returns the fields for the task's own files.
func FilesOfTask(t *tasks.Task) Files { return Files{Inputs: &t.Inputs, Tree: &t.Tree} }

// FilesOfSetup returns the fields for the files of a setup.
func FilesOfSetup(s *tasks.Setup) Files { return Files{Inputs: &s.Inputs, Tree: &s.Tree} }
