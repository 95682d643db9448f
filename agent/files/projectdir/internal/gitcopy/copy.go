// Package gitcopy lists the files of a valid repository that needs no other, for any .git of this host. So a linked worktree
// and a submodule, whose .git is only a pointer here, are repositories on a worker too.
//
// A copy has as much history as its limit allows:
//
//  1. All of it. The files of an ordinary repository travel as they are, without a call of git. Git packs borrowed objects,
//     and lists the references of a reftable.
//  2. The commit of HEAD, what the index needs, and the references to that commit. If even that is too large, it lacks
//     the contents of files, as a partial clone does.
//  3. No commit, if git fails or the repository has an unknown extension.
//
// Only known names travel, because other programs keep keys and large stores in a .git.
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
	Limit project.Size // of the objects of all repositories of a project
	Used  project.Size // by the earlier ones

	PackDir string // keeps the packs that git has made
}

// Copy is a repository for a worker.
type Copy struct {
	Files   []File // in the order of project.Compare
	Objects project.Size

	// IsRebuilt says that its files differ from those in the .git here, so its changes would not fit there.
	IsRebuilt bool
	// IsSelfContained says that the .git here needs no other directory.
	IsSelfContained bool
	// Lack is the end of a sentence about missing history, or "".
	Lack string
}

// File is a directory, a file of this host, or new contents.
type File struct {
	Name  string // below .git
	IsDir bool

	Source   string
	Info     fs.FileInfo // of Source; with Contents it only gives the time, and may be nil
	Contents []byte
}

// ErrNoRepository is the error for a .git that leads nowhere.
var ErrNoRepository = errors.New("not a repository")

// Make lists the copy of a .git.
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

// These entries travel with any history.
var (
	ofRepository = []string{"description", "hooks", "info/attributes", "info/exclude"}
	ofWorkTree   = []string{"index", "info/sparse-checkout"}
)

// addSettings adds all that does not depend on commits.
func (r *repository) addSettings(h *history) error {
	if err := h.files.addAll(r.common, ofRepository); err != nil {
		return err
	}
	if err := h.files.addAll(r.own, slices.Concat(ofWorkTree, namesWithPrefix(r.own, "sharedindex."))); err != nil {
		return err
	}

	if info := stat(r.common, "config"); info != nil {
		h.files.addText("config", slices.Concat(slices.Concat(r.globalFilters(), r.config).ForWorkers(), h.settings).String(), info)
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
