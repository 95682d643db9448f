package gitcopy

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/project/gitdir"
)

// history has the objects and the references of a copy.
type history struct {
	files    fileSet
	objects  project.Size
	settings gitdir.Config // settings to add to the repository's own
	lack     string        // becomes Copy.Lack
}

// These entries describe an unfinished merge, rebase or bisection. They name commits, so they need the whole history.
var (
	otherHeads = []string{"ORIG_HEAD", "MERGE_HEAD", "CHERRY_PICK_HEAD", "REVERT_HEAD", "REBASE_HEAD", "BISECT_HEAD", "AUTO_MERGE"}
	progress   = []string{"COMMIT_EDITMSG", "MERGE_MODE", "MERGE_MSG", "BISECT_LOG", "BISECT_START", "BISECT_TERMS", "rebase-apply", "rebase-merge", "sequencer"}
)

func (r *repository) wholeHistory() (*history, error) {
	h := &history{files: fileSet{}}

	// List the references first. Git writes objects before the references to them, so no object
	// will be missing.
	if err := r.addAllReferences(h); err != nil {
		return nil, err
	}
	if err := h.files.addAll(r.common, []string{"shallow", "info/grafts"}); err != nil {
		return nil, err
	}
	if err := h.files.addAll(r.own, slices.Concat(otherHeads, progress)); err != nil {
		return nil, err
	}

	if r.borrowsObjects() {
		return h, r.addReachableObjects(h)
	}
	return h, r.addOwnObjects(h)
}

func (r *repository) addAllReferences(h *history) error {
	if r.config.HasReferencesInFiles() {
		return errors.Join(h.files.addAll(r.own, []string{"HEAD"}), h.files.addAll(r.common, []string{"refs", "packed-refs", stashLog}))
	}

	all, err := r.askReferences()
	if err != nil {
		return err
	}
	r.addReferences(h, all)
	return r.addStashes(h)
}

func (r *repository) addOwnObjects(h *history) error {
	return walk(r.common, "objects", stat(r.common, "objects"), func(f File) error {
		if gitdir.KindOf(f.Name, f.IsDir) == gitdir.Other && !strings.HasSuffix(f.Name, ".promisor") {
			return nil
		}

		h.files.put(f)
		if !f.IsDir {
			h.objects.Add(false, f.Info.Size())
		}
		return r.checkSize(h)
	})
}

func (r *repository) checkSize(h *history) error {
	if left := r.Limit.Without(r.Used); h.objects.Bytes > left.Bytes || h.objects.Files > left.Files {
		return errTooLarge
	}
	return nil
}

// addReachableObjects packs the reachable objects of a repository that borrows objects from an
// alternate. The alternate's other objects aren't uploaded.
func (r *repository) addReachableObjects(h *history) error {
	all, err := r.askReferences()
	if err != nil {
		return err
	}

	tips := objectsOf(all)
	for _, name := range otherHeads {
		if objects := readText(r.own, name); objects != "" {
			tips += objects + "\n"
		}
	}
	stashes, _ := r.ask("", "rev-list", "--walk-reflogs", "refs/stash", "--") // it fails without a stash

	isPartial := r.isPartialClone()
	if err := r.addPack(h, packOrder{tips: tips + stashes, isPartial: isPartial}); err != nil {
		return err
	}
	if err := r.addStagedObjects(h, all[0], "", isPartial); err != nil {
		return err
	}
	return r.checkSize(h)
}

func (r *repository) isPartialClone() bool {
	return slices.ContainsFunc(r.config, func(s gitdir.Setting) bool {
		return s.Name() == "remote.promisor" || s.Name() == "extensions.partialclone"
	})
}

// addStagedObjects adds a pack with the objects that are in the index but not in HEAD, plus the
// ones listed in further. They get their own pack because they change more often than HEAD does.
func (r *repository) addStagedObjects(h *history, head reference, further string, isPartial bool) error {
	args := []string{"rev-list", "--objects", "--missing=allow-any", "--single-worktree", "--indexed-objects"}
	if head.object != "" {
		args = append(args, "^"+head.object+"^{tree}")
	}

	staged, err := r.ask("", args...)
	if err != nil {
		return err
	}
	return r.addPack(h, packOrder{objects: staged + further, isPartial: isPartial})
}

// lastCommit returns a shallow history with only the HEAD commit. why explains why the full history
// can't be used.
func (r *repository) lastCommit(why string) (*history, error) {
	all, err := r.askReferences("--points-at=HEAD")
	if err != nil {
		return nil, err
	}
	head := all[0]

	h := &history{files: fileSet{}, lack: "is uploaded with only its last commit, because " + why}
	r.addReferences(h, all)
	h.files.addText("shallow", head.object+"\n", nil)

	order := packOrder{tips: head.object + "\n", options: []string{"--no-walk"}, isPartial: r.isPartialClone()}
	err = r.addPack(h, order)
	if errors.Is(err, errTooLarge) {
		h.lack = "is uploaded with only its last commit and no file contents, because " + why
		if !order.isPartial {
			h.settings = h.settings.With("extensions.partialclone", "scagent-has-not-sent-this-object")
		}

		order.options = append(order.options, "--filter=blob:none")
		order.isPartial = true
		err = r.addPack(h, order)
	}
	if err != nil {
		return nil, err
	}

	tags := slices.DeleteFunc(all, func(f reference) bool { return f.object == head.object })
	return h, r.addStagedObjects(h, head, objectsOf(tags), order.isPartial)
}

// withoutCommits returns the history of a new repository, on the current branch.
func (r *repository) withoutCommits(why string) *history {
	head, err := r.askHead()
	if target, isSymbolic := strings.CutPrefix(readText(r.own, "HEAD"), "ref: "); err != nil && isSymbolic && r.config.HasReferencesInFiles() {
		head.target = target
	}

	h := &history{files: fileSet{}, lack: "is uploaded without commits, because " + why}
	h.files.addDirs("objects")
	r.addReferences(h, []reference{{name: "HEAD", target: cmp.Or(head.target, "refs/heads/main")}})
	return h
}
