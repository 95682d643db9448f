package workdir

import (
	"cmp"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/project/gitdir"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// A .git directory is created and removed along with its parent directory, unless it is one of
// tasks.Project.OwnRepositories. If a repository's changes can't be returned, the task must not
// move a branch in it, because the submitter would get the new work tree without the move.
//
// After a function call, the collector's directory contains only the changed files, so all other
// files are read from the uploaded trees.

// addRepository adds a .git that a pattern has matched, or that is inside a new directory.
func (c *collector) addRepository(repository string, mode fs.FileMode) error {
	if c.repositories == nil {
		c.repositories = map[string]bool{}
	}
	if c.repositories[repository] {
		return nil
	}
	c.repositories[repository] = true

	switch {
	case c.dir.baseline.had(repository): // settleRepository handles it
	case c.isNewSubmodule(repository):
		c.lose("the task's changes weren't applied because it initialized the submodule %q; hint: in your own directory, run: git submodule update --init",
			phrase.Shorten(path.Dir(repository), 80))
	case gitdir.IsOwn(c.a.Task.Project, repository): // add it without its entries, so that the submitter can report what is missing
		return c.addItem(item{name: repository, mode: mode})
	case !mode.IsDir():
	case len(c.readGitFile(repository+"/objects/info/alternates")) > 0:
		c.note("skipped %q: it borrows objects from another repository; hint: clone with --dissociate", phrase.Shorten(repository, 80))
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

// readGitFile returns the contents of a file in a .git. It returns nil if that isn't a regular
// file, or is larger than maxGitFileBytes.
func (c *collector) readGitFile(name string) []byte {
	if st, err := c.stat(name); err != nil || !st.Mode().IsRegular() || st.Size() > maxGitFileBytes {
		return nil
	}

	contents, _ := c.root.ReadFile(name)
	return contents
}

// isComparedGitFile reports whether a file is a git reference or index, whose uploaded contents are
// needed for comparison.
func isComparedGitFile(name string, size int64) bool {
	_, below := gitdir.Split(name)
	if below == "" || size > maxGitFileBytes {
		return false
	}

	kind := gitdir.KindOf(below, false)
	return kind == gitdir.Reference || kind == gitdir.Index
}

// entriesBelow returns the names of everything below dir, or nil if dir isn't a directory.
func (c *collector) entriesBelow(dir string) (names []string) {
	if st, err := c.stat(dir); err != nil || !st.IsDir() {
		return nil
	}

	if err := walkBelow(c.root, dir, func(name string, _ fs.DirEntry) { names = append(names, name) }); err != nil {
		c.loseUnreadable(dir)
	}
	return names
}

// addGitData adds the named entries of a repository to the outputs, except for kinds that the
// submitter doesn't accept.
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

// namesInGit returns the names of the repository entries whose uploaded state must be looked up.
func (p *projectCollector) namesInGit() (names []string) {
	for repository, changed := range p.inGit {
		names = append(names, repository, repository+"/packed-refs")
		names = append(names, changed...)
	}
	return names
}

// settleRepositories calls settleRepository for each repository that existed before the task and
// that the task changed.
func (p *projectCollector) settleRepositories(returnsAll bool) error {
	for _, repository := range slices.Sorted(maps.Keys(p.inGit)) {
		if err := p.settleRepository(repository, returnsAll); err != nil {
			return err
		}
	}
	return nil
}

// settleRepository decides which changes to an existing repository are returned to the submitter.
// The task fails if it leaves a stash, or moves a branch in a repository that can't accept changes
// (gitdir.TakesChanges).
func (p *projectCollector) settleRepository(repository string, returnsAll bool) error {
	project := p.a.Task.Project
	takesChanges := gitdir.TakesChanges(project, repository)

	if name := p.changeOfInput(repository); name != "" {
		p.refuseChangeInGit(name)
		return nil
	}
	if sent := p.sent[repository]; sent == nil || sent.Added { // a setup created it, or it was uploaded with -in
		return nil
	}

	if p.isGone(repository) && !gitdir.IsOwn(project, repository) {
		if !takesChanges && p.returnsNewRepository() {
			p.lose("the task may have moved %q, but it only had a rebuilt copy; hint: move it in your own directory instead", phrase.Shorten(repository, 80))
		} else if returnsAll {
			p.removed = append(p.removed, repository)
		}
		return nil
	}

	for _, reference := range p.movedReferences(repository) {
		isBranch := reference == "HEAD" || strings.HasPrefix(reference, "refs/heads/")
		if reference == "refs/stash" || isBranch && !takesChanges { // the list of stashes is never returned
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
	p.lose("the task has changed %q, and nothing returns into .git; hint: run git in your own directory instead", phrase.Shorten(name, 80))
}

// changeOfInput returns the name of a file that the task changed in a .git uploaded with -in, or
// "". It ignores the index, which even read-only git commands refresh.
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

// movedReferences returns the sorted names of the git references whose value has changed. It
// compares values and not files, so git gc, which packs references, neither looks like a move nor
// hides one.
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
		case kind == gitdir.Object && p.baseline.had(name): // git only refreshed its modification time
		case kind == gitdir.Index && gitdir.StagesSame(p.sentContents(name), p.readGitFile(name)):
		case !p.hasSentContents(name):
			present = append(present, name)
		}
	}
	return p.addGitData(present, false)
}
