package workdir

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// projectCollector finds a task's changes to its project, and adds them to a collector: the changed
// files as items, and their uploaded states as formers.
type projectCollector struct {
	*collector
	baseline *projectBaseline

	kinds   map[string]changes.Kind
	removed []string            // the removed files to report to the submitter
	inGit   map[string][]string // the changed names in each repository that existed before the task
	sent    map[string]*sentEntry
}

// findChanges adds the task's changes to its project. Call it after the output patterns have been
// matched. If Task.Outputs is empty, it adds all changes.
func (c *collector) findChanges() error {
	p := &projectCollector{collector: c, baseline: c.dir.baseline, kinds: map[string]changes.Kind{}, inGit: map[string][]string{}}
	found, err := p.baseline.compare()
	if errors.Is(err, fs.ErrPermission) && c.dir.layout.isKept() { // the snapshot then covers HOME too
		c.dir.layout.home.Unlock(c.dir.base)
		found, err = p.baseline.compare()
	}
	if err != nil {
		return err
	}

	returnsAll := len(c.a.Task.Outputs) == 0 && c.out.isComplete()
	for _, change := range found {
		if err := p.addChange(change, returnsAll); err != nil {
			return err
		}
	}
	p.dropUntouchedMatches()
	p.addTouchedParents()

	if p.sent, err = findSent(c.ctx, c.a, c.dir.layout, p.names()); err != nil {
		return err
	}
	if err := p.settleRepositories(returnsAll); err != nil {
		return err
	}

	p.countLinks()
	p.dropItemsAsSent()
	p.dropLinksIntoHome()
	p.dropAnnexedFiles()
	p.checkSize()

	slices.SortFunc(c.items, func(a, b item) int { return strings.Compare(a.name, b.name) })
	p.listFormers()
	c.rankWrittenItems()
	return nil
}

func (p *projectCollector) addChange(change changes.Change, returns bool) error {
	name := change.Name
	p.kinds[name] = change.Kind

	switch repository := project.RepositoryOf(name); {
	case change.Kind == changes.Touched, isDiscarded(p.a.Task, name):
	case repository != "" && p.baseline.had(repository):
		p.noteChangeInGit(repository, change)
	case !returns:
	case change.Kind == changes.Removed:
		p.removed = append(p.removed, name)
	default:
		return p.addPresent(name)
	}
	return nil
}

// addPresent adds an entry. A new directory brings all its entries.
func (p *projectCollector) addPresent(name string) error {
	st, err := p.stat(name)
	if err != nil {
		return err
	}

	if st.IsDir() && p.baseline.hadDir(name) {
		return p.addItem(item{name: name, mode: st.Mode(), time: st.ModTime()})
	}
	return p.add(name, st.Mode())
}

// dropUntouchedMatches drops the uploaded files that a pattern matched but that the task didn't
// touch. With a setup it does nothing, since the setup may have changed them, and leaves the check
// to isAsSent.
func (p *projectCollector) dropUntouchedMatches() {
	if p.a.Task.Setup == nil {
		p.items = slices.DeleteFunc(p.items, func(it item) bool { return p.baseline.had(it.name) && p.kinds[it.name] == 0 })
	}
}

// addTouchedParents adds the directories that have gained entries, because a make rule may depend
// on their modification times.
func (p *projectCollector) addTouchedParents() {
	for _, it := range p.items {
		if dir := path.Dir(it.name); p.kinds[dir] == changes.Touched && !p.found[dir] {
			p.addPresent(dir) // if this fails, its time is when the files are downloaded
		}
	}
}

// countLinks counts the hard links among the items. None of them stays in a directory that is reused.
func (p *projectCollector) countLinks() {
	p.changedLinks = filetree.LinkCounts{}
	for _, it := range p.items {
		if st, err := p.stat(it.name); err == nil && p.kinds[it.name] != changes.Touched {
			p.changedLinks.Add(st)
		}
	}
}

// names returns the names of the entries whose uploaded state must be looked up.
func (p *projectCollector) names() []string {
	names := slices.Concat(p.removed, p.namesInGit())
	for _, it := range p.items {
		names = append(names, it.name)
	}
	return names
}

// checkSize checks the total size of the changes against the project limits. Exceeding the default
// limit only adds a note. Exceeding a limit that the user chose drops the changes and fails the
// task.
func (p *projectCollector) checkSize() {
	var size project.Size
	for _, it := range p.items {
		if st, err := p.stat(it.name); err == nil { // otherwise packing reports it
			size.Add(st.IsDir(), st.Size())
		}
	}

	maxBytes := project.MaxBytesOf(p.a.Task)
	switch {
	case size.Load(maxBytes) <= 1:
	case maxBytes == 0:
		p.note("the task's changes (%s) exceed the project limit of %s; hint: leave them out of the next job with -exclude", size, size.Limit(maxBytes))
	default:
		p.lose("the task's changes (%s) exceed the limit of %s; hint: resubmit with a higher -project-max, or write fewer results", size, size.Limit(maxBytes))
		p.items = nil
		p.removed = nil
	}
}

// dropItemsAsSent drops the items for which isAsSent holds. A build may have linked to hundreds of
// large files, so it hashes several at once.
func (p *projectCollector) dropItemsAsSent() {
	var comparisons errgroup.Group
	comparisons.SetLimit(runtime.GOMAXPROCS(0))

	var asSent sync.Map
	for _, it := range p.items {
		if p.sent[it.name] != nil {
			comparisons.Go(func() error {
				asSent.Store(it.name, p.isAsSent(it))
				return nil
			})
		}
	}
	comparisons.Wait()

	p.items = slices.DeleteFunc(p.items, func(it item) bool {
		isAsSent, _ := asSent.Load(it.name)
		return isAsSent == true
	})
}

// isAsSent reports whether an item still has the mode, time and contents with which it was
// uploaded. Other differences, such as the number of hard links, aren't sent back anyway.
func (p *projectCollector) isAsSent(it item) bool {
	sent := p.sent[it.name]
	if sent == nil {
		return false
	}

	st, err := p.stat(it.name)
	return err == nil && st.Mode() == sent.Mode && st.ModTime().Equal(sent.modTime) && p.hasSentContents(it.name)
}

func (p *projectCollector) hasSentContents(name string) bool {
	sent := p.sent[name]
	st, err := p.stat(name)
	if err != nil || sent == nil || st.Mode().Type() != sent.Mode.Type() {
		return false
	}

	sum, err := filetree.SumAt(p.root, name, st.Mode())
	return err == nil && sum == sent.Sum
}

func (p *projectCollector) listFormers() {
	add := func(sent *sentEntry, isRemoved bool) {
		sent.Removed = isRemoved
		p.formers = append(p.formers, &sent.Former)
		if sent.covered != nil {
			p.formers = append(p.formers, sent.covered)
		}
	}

	for _, name := range p.removed {
		if sent := p.sent[name]; sent != nil {
			add(sent, true)
		}
	}
	for _, it := range p.items {
		if sent := p.sent[it.name]; sent != nil {
			add(sent, sent.Mode.IsDir() != it.mode.IsDir())
		}
	}
}

// staysOnWorker reports whether a file in a project must not be added to the outputs. That applies
// to discarded files, Python's bytecode caches, and the entries inside a .git, which are returned
// only as part of their repository.
func (c *collector) staysOnWorker(name string) bool {
	b := c.dir.baseline
	if b == nil {
		return false
	}

	if isDiscarded(c.a.Task, name) {
		return true
	}
	if repository := project.RepositoryOf(name); repository != "" {
		return repository != name
	}
	return strings.Contains("/"+name+"/", "/"+project.BytecodeCache+"/")
}

// isDiscarded reports whether Task.Discard matches a name of the project, or a directory above it. An output that is
// requested by its name is never discarded.
func isDiscarded(t *tasks.Task, name string) bool {
	if len(t.Discard) == 0 || slices.Contains(t.AllOutputs(), name) {
		return false
	}

	return slices.ContainsFunc(t.Discard, func(pattern string) bool {
		pattern = strings.TrimSuffix(pattern, "/")
		if !strings.Contains(pattern, "/") {
			pattern = "**/" + pattern
		}
		return filetree.Matches(strings.TrimPrefix(pattern, "/"), name)
	})
}

// targetInProject returns the target to send for a symbolic link in a project. An absolute target
// inside the worker's copy is made relative, since the submitter doesn't have that path. Other
// targets are unchanged.
func (c *collector) targetInProject(name, target string) string {
	copied := filepath.Join(c.dir.view.Shown, c.dir.view.Sub)
	physical, _ := filepath.EvalSymlinks(copied)

	for _, top := range []string{copied, cmp.Or(physical, copied)} {
		if below, err := filepath.Rel(top, target); err == nil && filepath.IsLocal(below) {
			target, _ = filepath.Rel(filepath.Dir(name), below) // can't fail, because both paths are local
		}
	}
	return filepath.ToSlash(target)
}
