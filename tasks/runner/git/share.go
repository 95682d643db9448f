package git

import (
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// maxRemembered is the number of runs whose clones are remembered. All are forgotten when there are more.
const maxRemembered = 256

// cloneKey identifies the tasks of a run that get the same clone.
type cloneKey struct {
	run          tasks.ID
	url, commit  string
	noSubmodules bool
}

// clones remembers the clones that were made for tasks without a setup. Only later tasks of the
// same run use a shared clone, because caching it in an environment costs more than it saves for a
// single task.
type clones struct {
	mu    sync.Mutex            // guards names
	names map[cloneKey][]string // the top-level file names in each work tree
}

func keyOf(a *execution.Attempt) cloneKey {
	return cloneKey{run: a.Run, url: a.Task.URL, commit: a.Task.Ref, noSubmodules: a.Task.NoSubmodules}
}

// remember records the top-level files of an attempt's new work tree. It must be called before the
// inputs are placed.
func (c *clones) remember(a *execution.Attempt, tree string) {
	if !fullID(a.Task.Ref) {
		return
	}
	entries, err := os.ReadDir(tree)
	if err != nil {
		return // later tasks make their own clones
	}

	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	if c.names == nil || len(c.names) >= maxRemembered {
		c.names = map[cloneKey][]string{}
	}
	c.names[keyOf(a)] = names
}

// canShare reports whether a may use a shared clone. That requires that an earlier task of the run
// made the same clone, and that no input can collide with its files. In a shared clone such an
// input would replace the file, whereas a task without a setup must fail.
func (c *clones) canShare(a *execution.Attempt) bool {
	t := a.Task
	if t.Dir != "" || t.Tree != nil {
		return false
	}

	c.mu.Lock()
	names, known := c.names[keyOf(a)]
	c.mu.Unlock()

	mayCollide := func(in tasks.Input) bool {
		top, _, _ := strings.Cut(in.Name, "/")
		return slices.Contains(names, top)
	}
	return known && !slices.ContainsFunc(t.Inputs, mayCollide)
}

// sharesClone reports whether an attempt without a setup or an image should run in an overlay on a
// shared clone. Without overlays there is no gain, because a new clone is as cheap as a copy.
func (r *Runner) sharesClone(a *execution.Attempt) bool {
	return r.cfg.Overlays != nil && r.clones.canShare(a) && r.cfg.Overlays()
}
