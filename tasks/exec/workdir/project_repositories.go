package workdir

import (
	"cmp"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project/gitdir"
	"github.com/scagent/scagent/tasks/store/changes"
)

// A .git comes and goes with its directory, unless it is one of tasks.Project.OwnRepositories. Where its changes cannot return, a task
// must not move a branch, because its work tree would arrive without that change.
//
// After a call, the directory of the collector has only the changed files. So all others are read from the sent trees.

// addRepository is add for a .git that a pattern or a new directory includes.
func (c *collector) addRepository(repository string, mode fs.FileMode) error {
	if c.repositories == nil {
		c.repositories = map[string]bool{}
	}
	if c.repositories[repository] {
		return nil
	}
	c.repositories[repository] = true

	switch {
	case c.dir.baseline.had(repository): // see settleRepository
	case c.isNewSubmodule(repository):
		c.lose("the task's changes weren't applied because it initialized the submodule %q; hint: in your own directory, run: git submodule update --init",
			tasks.Shorten(path.Dir(repository), 80))
	case gitdir.IsOwn(c.a.Task.Project, repository): // without its entries, so that the submitter can say what is missing
		return c.addItem(item{name: repository, mode: mode})
	case !mode.IsDir():
	case len(c.readGitFile(repository+"/objects/info/alternates")) > 0:
		c.note("skipped %q: it borrows objects from another repository; hint: clone with --dissociate", tasks.Shorten(repository, 80))
	default:
		return c.addGitData(c.entriesBelow(repository), true)
	}
	return nil
}

// isNewSubmodule reports whether a new .git belongs to a submodule of the checkout.
func (c *collector) isNewSubmodule(repository string) bool {
	own := c.a.Task.Project.OwnRepositories
	if gitdir.IsNested(repository) && slices.Contains(own, repository) {
		return true
	}

	target, isPointer := gitdir.PointerTarget(string(c.readGitFile(repository)))
	parent, below := gitdir.Split(path.Join(path.Dir(repository), filepath.ToSlash(target)))
	return isPointer && slices.Contains(own, parent) && strings.HasPrefix(below, "modules/") && !c.dir.baseline.had(parent+"/"+below)
}

// maxGitFileBytes bounds an index or a list of references that is compared in memory.
const maxGitFileBytes = 64 << 20

// readGitFile returns nil for all but a regular file.
func (c *collector) readGitFile(name string) []byte {
	if st, err := c.stat(name); err != nil || !st.Mode().IsRegular() || st.Size() > maxGitFileBytes {
		return nil
	}

	contents, _ := c.root.ReadFile(name)
	return contents
}

// isComparedGitFile reports whether the sent contents of a file are needed.
func isComparedGitFile(name string, size int64) bool {
	_, below := gitdir.Split(name)
	if below == "" || size > maxGitFileBytes {
		return false
	}

	kind := gitdir.KindOf(below, false)
	return kind == gitdir.Reference || kind == gitdir.Index
}

// entriesBelow returns nothing for a file or link.
func (c *collector) entriesBelow(dir string) (names []string) {
	if st, err := c.stat(dir); err != nil || !st.IsDir() {
		return nil
	}

	if err := walkBelow(c.root, dir, func(name string, _ fs.DirEntry) { names = append(names, name) }); err != nil {
		c.loseUnreadable(dir)
	}
	return names
}

// addGitData adds those entries of a repository that the submitter accepts.
func (c *collector) addGitData(names []string, isNew bool) error {
	for _, name := range names {
		st, err := c.stat(name)
		if err != nil || !st.IsDir() && !st.Mode().IsRegular() {
			continue
		}

		_, below := gitdir.Split(name)
		if kind := gitdir.KindOf(below, st.IsDir()); kind == gitdir.Other || kind == gitdir.Configuration && !isNew {
			continue
		}
		if err := c.addItem(item{name: name, mode: st.Mode(), time: st.ModTime()}); err != nil {
			return err
		}
	}
	return nil
}

// noteChangeInGit records a change in a repository that was there before.
func (p *projectCollector) noteChangeInGit(repository string, change changes.Change) {
	names := []string{change.Name}
	if change.Kind != changes.Removed && !p.baseline.hadDir(change.Name) {
		names = append(names, p.entriesBelow(change.Name)...)
	}

	for _, name := range names {
		p.kinds[name] = change.Kind
	}
	p.inGit[repository] = append(p.inGit[repository], names...)
}

// namesInGit returns the entries of repositories whose sent state matters.
func (p *projectCollector) namesInGit() (names []string) {
	for repository, changed := range p.inGit {
		names = append(names, repository, repository+"/packed-refs")
		names = append(names, changed...)
	}
	return names
}

// settleRepositories returns or drops the changes of the repositories that were there before, or fails the task for them.
func (p *projectCollector) settleRepositories(returnsAll bool) error {
	for _, repository := range slices.Sorted(maps.Keys(p.inGit)) {
		if err := p.settleRepository(repository, returnsAll); err != nil {
			return err
		}
	}
	return nil
}

// settleRepository decides which changes in a repository return. The task fails if it leaves a stash, or moves a branch of a
// repository that cannot take changes, see gitdir.TakesChanges.
func (p *projectCollector) settleRepository(repository string, returnsAll bool) error {
	project := p.a.Task.Project
	takesChanges := gitdir.TakesChanges(project, repository)

	if name := p.changeOfInput(repository); name != "" {
		p.refuseChangeInGit(name)
		return nil
	}
	if sent := p.sent[repository]; sent == nil || sent.Added { // a setup has made it, or -in has sent it
		return nil
	}

	if p.isGone(repository) && !gitdir.IsOwn(project, repository) {
		if !takesChanges && p.returnsNewRepository() {
			p.lose("the task may have moved %q, but it only had a rebuilt copy; hint: move it in your own directory instead", tasks.Shorten(repository, 80))
		} else if returnsAll {
			p.removed = append(p.removed, repository)
		}
		return nil
	}

	for _, reference := range p.movedReferences(repository) {
		isBranch := reference == "HEAD" || strings.HasPrefix(reference, "refs/heads/")
		if reference == "refs/stash" || isBranch && !takesChanges { // the list of stashes never returns
			p.refuseChangeInGit(repository + "/" + reference)
			return nil
		}
	}

	if takesChanges && (returnsAll || p.repositories[repository]) {
		return p.returnChangesInGit(repository)
	}
	return nil
}

func (p *projectCollector) refuseChangeInGit(name string) {
	p.lose("the task has changed %q, and nothing returns into .git; hint: run git in your own directory instead", tasks.Shorten(name, 80))
}

// changeOfInput returns a changed file of a .git that -in has sent, or "". Commands that only read refresh the index.
func (p *projectCollector) changeOfInput(repository string) string {
	for _, name := range p.inGit[repository] {
		sent := cmp.Or(p.sent[name], p.sent[repository])
		isIndex := path.Base(name) == "index" || strings.HasPrefix(path.Base(name), "sharedindex.")
		if sent != nil && sent.Added && !isIndex && !p.hasSentContents(name) {
			return name
		}
	}
	return ""
}

func (p *projectCollector) isGone(repository string) bool {
	st, err := p.stat(repository)
	return p.kinds[repository] == changes.Removed || err == nil && !st.IsDir()
}

func (p *projectCollector) returnsNewRepository() bool {
	for repository := range p.repositories {
		if !p.baseline.had(repository) {
			return true
		}
	}
	return false
}

// movedReferences returns the sorted references with another value. So git gc, which packs them, neither counts nor hides a move.
func (p *projectCollector) movedReferences(repository string) (moved []string) {
	packed := repository + "/packed-refs"
	before := gitdir.ParsePackedRefs(string(p.sentContents(packed)))
	after := maps.Clone(before)
	if p.kinds[packed] != 0 {
		after = gitdir.ParsePackedRefs(string(p.readGitFile(packed)))
	}

	for _, name := range p.inGit[repository] {
		_, reference := gitdir.Split(name)
		if reference != "HEAD" && !strings.HasPrefix(reference, "refs/") {
			continue
		}

		if value := p.sentContents(name); value != nil {
			before[reference] = strings.TrimSpace(string(value))
		}
		if value := p.readGitFile(name); value != nil {
			after[reference] = strings.TrimSpace(string(value))
		}
	}

	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, reference := range slices.Sorted(maps.Keys(all)) {
		loose := repository + "/" + reference
		isCovered := p.baseline.had(loose) && p.kinds[loose] == 0
		if before[reference] != after[reference] && !isCovered {
			moved = append(moved, reference)
		}
	}
	return moved
}

func (p *projectCollector) sentContents(name string) []byte {
	if sent := p.sent[name]; sent != nil {
		return sent.contents
	}
	return nil
}

func (p *projectCollector) returnChangesInGit(repository string) error {
	var present []string
	for _, name := range p.inGit[repository] {
		_, below := gitdir.Split(name)

		switch kind := gitdir.KindOf(below, p.baseline.hadDir(name)); {
		case p.kinds[name] == changes.Removed:
			if kind == gitdir.Reference {
				p.removed = append(p.removed, name)
			}
		case kind == gitdir.Object && p.baseline.had(name): // git renews its time
		case kind == gitdir.Index && gitdir.StagesSame(p.sentContents(name), p.readGitFile(name)):
		case !p.hasSentContents(name):
			present = append(present, name)
		}
	}
	return p.addGitData(present, false)
}
