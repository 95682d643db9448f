package taskbuild

import (
	"maps"
	"slices"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
)

// A setup runs once on each worker, so it must see only the files and variables that all tasks
// share. By default it sees all files of its task.

// readSetup packs the setup's files, and hides the items' variables from it. taskHasMore says that
// tasks get additional files, which the setup must not see.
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

	// Move the shared files to the setup. The tasks then get them from its result.
	b.setupHasFiles = true
	setup.Inputs, t.Inputs = slices.Concat(setup.Inputs, t.Inputs), nil
	if setup.Tree == nil {
		setup.Tree, t.Tree = t.Tree, nil
	}
	return about(b.Terms.Files, b.pack(b.packer, transfer.FilesOfSetup(setup), b.Files))
}

// SetupHasSharedFiles reports whether Read has moved Files to the setup. The shared files of earlier jobs then belong there too.
func (b *Builder) SetupHasSharedFiles() bool { return b.setupHasFiles }

// addDefaults sets the variables in env that t doesn't have yet. They are hidden from the setup, so
// that it doesn't have to run again.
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

// withVariables returns a new map with the variables of both maps. The values in more take
// precedence.
func withVariables(env, more map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, env)
	maps.Copy(all, more)
	return all
}
