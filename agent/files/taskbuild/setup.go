package taskbuild

import (
	"maps"
	"slices"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
)

// A setup runs once on each worker, so it must see only what all tasks share. By default it sees all files of its task.

// readSetup gives the setup its files and hides the variables of items. taskHasMore says that tasks get files that it must not see.
func (b *Builder) readSetup(taskHasMore bool) error {
	t := &b.Task
	setup := t.Setup
	if setup == nil {
		return nil
	}
	setup.TaskEnv = slices.Concat(b.ItemVariables, setup.TaskEnv)

	hasOwnFiles := setup.Apart || len(b.SetupFiles) > 0
	if !b.SetupIsFinal {
		setup.Apart = hasOwnFiles || taskHasMore
	}
	if hasOwnFiles || !setup.Apart {
		return about(b.Terms.SetupFiles, b.pack(b.packer, transfer.FilesOfSetup(setup), b.SetupFiles))
	}

	// The shared files move to the setup, through which the tasks get them.
	b.setupHasFiles = true
	setup.Inputs, t.Inputs = slices.Concat(setup.Inputs, t.Inputs), nil
	if setup.Tree == nil {
		setup.Tree, t.Tree = t.Tree, nil
	}
	return about(b.Terms.Files, b.pack(b.packer, transfer.FilesOfSetup(setup), b.Files))
}

// SetupHasSharedFiles reports whether Read has moved Files to the setup. The shared files of earlier jobs then belong there too.
func (b *Builder) SetupHasSharedFiles() bool { return b.setupHasFiles }

// addDefaults adds the variables that t lacks. They need no new setup.
func addDefaults(t *tasks.Task, env map[string]string) {
	if len(env) == 0 {
		return
	}

	if t.Setup != nil {
		isGiven := func(name string) bool {
			_, given := t.Env[name]
			return given
		}

		setup := *t.Setup
		setup.TaskEnv = slices.DeleteFunc(slices.Sorted(maps.Keys(env)), isGiven)
		t.Setup = &setup
	}
	t.Env = withVariables(env, t.Env)
}

// withVariables returns the variables of env and more. Values of more take precedence.
func withVariables(env, more map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, env)
	maps.Copy(all, more)
	return all
}
