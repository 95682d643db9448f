package workdir

import (
	"cmp"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/tree"
)

// projectCollector turns the changes in a project into the items and the formers of a collector.
type projectCollector struct {
	*collector
	baseline *projectBaseline

	kinds   map[string]changes.Kind
	removed []string            // those that return
	inGit   map[string][]string // the changes in each repository that was there before
	sent    map[string]*sentEntry
}

// findChanges follows the search for patterns. Without Task.Outputs it adds all changes.
func (c *collector) findChanges() error {
	p := &projectCollector{collector: c, baseline: c.dir.baseline, kinds: map[string]changes.Kind{}, inGit: map[string][]string{}}
	found, err := p.baseline.compare()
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

	c.items = slices.DeleteFunc(c.items, p.isAsSent)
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

// dropUntouchedMatches leaves out the sent files that only a pattern has selected. Those of a setup need isAsSent.
func (p *projectCollector) dropUntouchedMatches() {
	if p.a.Task.Setup == nil {
		p.items = slices.DeleteFunc(p.items, func(it item) bool { return p.baseline.had(it.name) && p.kinds[it.name] == 0 })
	}
}

// addTouchedParents adds the directories that have got new entries, because a rule of make may depend on their times.
func (p *projectCollector) addTouchedParents() {
	for _, it := range p.items {
		if dir := path.Dir(it.name); p.kinds[dir] == changes.Touched && !p.found[dir] {
			p.addPresent(dir) // after an error it gets the time of the arrival
		}
	}
}

// names returns the entries whose sent state matters.
func (p *projectCollector) names() []string {
	names := slices.Concat(p.removed, p.namesInGit())
	for _, it := range p.items {
		names = append(names, it.name)
	}
	return names
}

// checkSize compares the changes with the limits of a project. They only cause a notice, unless the user has chosen a limit.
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

// isAsSent reports whether an item differs only in what does not travel, such as the number of its names.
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

	sum, err := tree.SumAt(p.root, name, st.Mode())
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

// staysOnWorker reports whether a name of a project is never a result. The entries of a .git return only with that.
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
		return tree.Matches(strings.TrimPrefix(pattern, "/"), name)
	})
}

// targetInProject returns the target of a link as it is, unless that is a path of the copy which the submitter lacks.
func (c *collector) targetInProject(name, target string) string {
	copied := filepath.Join(c.dir.view.Shown, c.dir.view.Sub)
	physical, _ := filepath.EvalSymlinks(copied)

	for _, top := range []string{copied, cmp.Or(physical, copied)} {
		if below, err := filepath.Rel(top, target); err == nil && filepath.IsLocal(below) {
			target, _ = filepath.Rel(filepath.Dir(name), below) // both are local
		}
	}
	return filepath.ToSlash(target)
}
