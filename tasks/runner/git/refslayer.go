package git

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/execution"
)

// A repository's branches and tags may change while a clone of it is cached in an environment. The
// task then gets an extra layer, with a new packed-refs file and a pack of the new objects. The
// layer is made from the mirror alone, because the runner's git must never read a configuration
// that a setup may have written.

const packedRefs = "packed-refs"

// outdatedClone is a kept clone, with the content that its packedRefs should have.
type outdatedClone struct {
	environment.Clone
	wanted string
}

// refsLayer returns the source of a layer that updates the branches and tags of the cached clones
// in the directory sub. It returns the zero Source if they are current. It implements
// environment.Source.Update.
func (r *Runner) refsLayer(ctx context.Context, a *execution.Attempt, kept environment.Kept, sub string) environment.Source {
	outdated := r.findOutdated(ctx, a, kept)
	if len(outdated) == 0 {
		return environment.Source{}
	}

	key := sha256.New()
	for _, c := range outdated {
		fmt.Fprintf(key, "%q %q %s\n%s\n%s\n", c.Path, c.URL, c.Commit, c.Refs, c.wanted)
	}

	fill := r.filler(a.Task, func(j *job) error {
		for _, c := range outdated {
			if err := j.makeRefsLayer(&c, filepath.Join(sub, filepath.FromSlash(c.Path))); err != nil {
				return err
			}
		}
		return nil
	})
	return environment.Source{
		Key:   fmt.Sprintf("refs %x", key.Sum(nil)),
		Label: "refs of " + labelOf(a.Task.URL),
		Step:  "is updating branches and tags",
		Fill:  fill,
	}
}

// findOutdated returns the cached clones whose refs differ from what a new clone would have. Refs
// that the setup wrote keep their values. A clone is skipped entirely if the setup rewrote
// packedRefs, as git gc does.
func (r *Runner) findOutdated(ctx context.Context, a *execution.Attempt, kept environment.Kept) (outdated []outdatedClone) {
	for _, c := range kept.Clones {
		refs, out := r.currentRefs(ctx, a, &c)
		if ctx.Err() != nil {
			return nil
		}
		if out.Code != tasks.OK {
			noteOldRefs(a, &out)
			continue
		}
		if refs == c.Refs || !kept.IsUntouched(path.Join(c.Path, ".git", packedRefs)) {
			continue
		}

		// If the setup may have checked out the local branch, don't move it, so that it still
		// matches the files.
		local := localBranch(c.Branch, c.Refs)
		if kept.IsUntouched(path.Join(c.Path, ".git", "HEAD")) {
			local = localBranch(c.Branch, refs)
		}
		outdated = append(outdated, outdatedClone{Clone: c, wanted: local + refs})
	}
	return outdated
}

// localBranch returns a packed-refs line that puts the local branch name at the same commit as its
// remote branch in refs. It returns "" if refs has no such remote branch.
func localBranch(name, refs string) string {
	suffix := " " + remoteBranches + name + "\n"
	for line := range strings.Lines(refs) {
		if id, found := strings.CutSuffix(line, suffix); found {
			return id + " " + localBranches + name + "\n"
		}
	}
	return ""
}

// makeRefsLayer makes the files for one clone. name is the path of its work tree in the job's directory.
func (j *job) makeRefsLayer(c *outdatedClone, name string) error {
	m, _, err := j.locate(c.URL, c.Commit)
	if err != nil {
		return err
	}

	tree := filepath.Join(j.dir.Path(), name)
	if err := j.cloneMirror(m, tree); err != nil {
		return err
	}
	if err := j.packNewObjects(c, tree); err != nil {
		return err
	}

	// The directory may belong to the user of the tasks. An os.Root follows no link out of it.
	root, err := os.OpenRoot(j.dir.Path())
	if err != nil {
		return err
	}
	defer root.Close()

	gitDir, err := root.OpenRoot(filepath.Join(name, ".git"))
	if err != nil {
		return err
	}
	defer gitDir.Close()

	if err := keepOnlyPacks(gitDir); err != nil {
		return err
	}
	return j.writeRefs(gitDir, c.wanted)
}

// packNewObjects gives tree a pack with the objects that the kept clone lacks.
func (j *job) packNewObjects(c *outdatedClone, tree string) error {
	// A mirror that was made again may lack old objects. The answer for these is "ID missing".
	old, err := j.git(schemeFile, idsOf(c.Refs), "-C", tree, "cat-file", "--batch-check=^%(objectname)")
	if err != nil {
		return err
	}

	revisions := []string{idsOf(c.wanted)}
	for line := range strings.Lines(old) {
		if strings.HasPrefix(line, "^") {
			revisions = append(revisions, line)
		}
	}

	_, err = j.git(schemeFile, strings.Join(revisions, ""), "-C", tree, "pack-objects", "--quiet", "--revs", "--non-empty", ".git/objects/pack/pack")
	return err
}

// idsOf returns a line with the id of each ref.
func idsOf(refs string) string {
	var ids strings.Builder
	for line := range strings.Lines(refs) {
		id, _, _ := strings.Cut(line, " ")
		ids.WriteString(id + "\n")
	}
	return ids.String()
}

// keepOnlyPacks removes everything but the objects from a new clone's .git directory, so that the
// layer doesn't cover the cached clone's other files.
func keepOnlyPacks(gitDir *os.Root) error {
	entries, err := fs.ReadDir(gitDir.FS(), ".")
	if err != nil {
		return err
	}

	for _, e := range entries {
		name := e.Name()
		if name == "objects" {
			name = filepath.Join(name, "info")
		}
		if err := gitDir.RemoveAll(name); err != nil {
			return err
		}
	}
	return nil
}

func (j *job) writeRefs(gitDir *os.Root, refs string) error {
	f, err := gitDir.OpenFile(packedRefs, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}

	_, err = f.WriteString(refs)
	if u := j.r.cfg.User; u != nil && err == nil {
		err = f.Chown(int(u.UID), int(u.GID))
	}
	return errors.Join(err, f.Close())
}
