// Package gitcopy lists the files for a valid, self-contained copy of any .git on this host. This
// makes a linked worktree or a submodule, whose .git is only a pointer, a working repository on a
// worker too.
//
// A copy contains as much history as its size limit allows. In order of preference:
//
//  1. All of it. The objects and references of an ordinary repository are uploaded as they are,
//     without the help of git. Git is used to pack objects borrowed from alternates, and to list
//     the references in a reftable.
//  2. The HEAD commit, the objects that the index needs, and the references to that commit. If even
//     that is too large, file contents are omitted, as in a partial clone.
//  3. No commits, if git fails or the repository uses an unknown extension.
//
// Only files with known names are copied, because other programs keep keys and large stores in a
// .git.
package gitcopy

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/project/gitdir"
)

// Options describe a copy.
type Options struct {
	Limit project.Size // the limit for the objects of all repositories in a project
	Used  project.Size // how much of Limit earlier repositories have used

	PackDir string // the directory that caches the packs made by git
}

// Copy lists the files of a repository as a worker should receive it.
type Copy struct {
	Files   []File // in the order of project.Compare
	Objects project.Size

	// IsRebuilt says that the copy's files differ from the local .git, so a task's changes to it
	// can't be applied locally.
	IsRebuilt bool
	// IsSelfContained says that the local .git doesn't depend on any other directory.
	IsSelfContained bool
	// Lack describes missing history, in words that follow the repository's name in a message. It
	// is empty if the history is complete.
	Lack string
}

// File is an entry in a Copy: a directory, a local file (Source), or generated Contents.
type File struct {
	Name  string // relative to .git
	IsDir bool

	Source   string
	Info     fs.FileInfo // describes Source; with Contents, it only supplies the time and may be nil
	Contents []byte
}

// ErrNoRepository is returned if a .git is neither a directory nor a pointer to one.
var ErrNoRepository = errors.New("not a repository")

// Make returns the files for a copy of the repository at dotGit.
func Make(dotGit string, o Options) (*Copy, error) {
	r, err := open(dotGit, o)
	if err != nil {
		return nil, err
	}

	h := r.chooseHistory()
	if err := r.addSettings(h); err != nil {
		return nil, err
	}

	c := &Copy{Objects: h.objects, Lack: h.lack}
	c.IsRebuilt = h.lack != "" || r.isElsewhere() || !r.config.HasReferencesInFiles()
	c.IsSelfContained = !r.isElsewhere() && !r.borrowsObjects()

	for _, name := range slices.SortedFunc(maps.Keys(h.files), project.Compare) {
		c.Files = append(c.Files, h.files[name])
	}
	return c, nil
}

func (r *repository) chooseHistory() *history {
	if name := r.config.UnknownExtension(); name != "" {
		return r.withoutCommits(fmt.Sprintf("it uses the unknown extension %.40q", name))
	}

	h, err := r.wholeHistory()
	if err == nil {
		return h
	}

	why := fmt.Sprintf("its history can't be read (%v)", err)
	if errors.Is(err, errTooLarge) {
		why = fmt.Sprintf("the git history exceeds %s or %s files", humanize.IBytes(uint64(r.Limit.Bytes)), humanize.Comma(int64(r.Limit.Files)))
	}

	h, errShallow := r.lastCommit(why)
	switch {
	case errShallow == nil:
		return h
	case errors.Is(err, errTooLarge):
		why += fmt.Sprintf(", and making a shallow copy failed (%v)", errShallow)
	}
	return r.withoutCommits(why)
}

// These entries are always copied, however much of the history the copy includes.
var (
	ofRepository = []string{"description", "hooks", "info/attributes", "info/exclude"}
	ofWorkTree   = []string{"index", "info/sparse-checkout"}
)

// addSettings adds the files that don't depend on commits, such as the configuration, the hooks and
// the index.
func (r *repository) addSettings(h *history) error {
	if err := h.files.addAll(r.common, ofRepository); err != nil {
		return err
	}
	if err := h.files.addAll(r.own, slices.Concat(ofWorkTree, namesWithPrefix(r.own, "sharedindex."))); err != nil {
		return err
	}

	if info := stat(r.common, "config"); info != nil {
		sent := slices.Concat(r.globalFilters(), r.config).ForWorkers()
		h.files.addText("config", slices.Concat(sent, r.annexSettings(), h.settings).String(), info)
	}
	if info := stat(r.own, "config.worktree"); info != nil {
		h.files.addText("config.worktree", gitdir.ParseConfig(readText(r.own, "config.worktree")).ForWorkers().String(), info)
	}

	// The user's global rules come first, because those of the repository take precedence.
	if global := readText(omit.GlobalIgnoreFile(filepath.Dir(r.dotGit))); global != "" {
		h.files.addText("info/exclude", global+"\n"+readText(r.common, "info/exclude")+"\n", nil)
	}
	return nil
}
