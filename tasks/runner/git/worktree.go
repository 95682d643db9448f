package git

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// checkout makes a work tree of a ref of a repository, with its submodules. The origin of the work
// tree is the repository, not the mirror. depth is 1 for the task's repository, 2 for its
// submodules, and so on.
func (j *job) checkout(url, ref, tree string, depth int) error {
	m, commit, err := j.locate(url, ref)
	if err != nil {
		return err
	}

	if err := j.workTree(m, commit, tree); err != nil {
		m.hold.Suspect()
		return err
	}

	if j.a.Task.NoSubmodules {
		return nil
	}
	return j.submodules(url, tree, depth)
}

// cloneMirror makes a clone without files, which shares the objects of the mirror.
func (j *job) cloneMirror(m *mirror, tree string) error {
	_, err := j.git(schemeFile, "", "clone", "--quiet", "--shared", "--no-checkout", "--no-recurse-submodules", noTemplate(), "--", m.dir, tree)
	if failed, ok := errors.AsType[*gitError](err); ok && failed.says("could not create") && !failed.isFull() {
		return process.BadInput("can't create a directory for the repository in %s: %s", filepath.Dir(tree), failed.line())
	}
	return err
}

// workTree makes a work tree of a commit of the mirror, without submodules.
func (j *job) workTree(m *mirror, commit, tree string) error {
	if err := j.cloneMirror(m, tree); err != nil {
		return err
	}

	if _, err := j.gitIn(tree, "config", "remote.origin.url", m.url); err != nil {
		return err
	}
	if _, err := j.gitIn(tree, "checkout", "--quiet", "--detach", "--no-recurse-submodules", commit, "--"); err != nil {
		return err
	}

	note, err := j.largeFiles(m, tree)
	if err != nil {
		return err
	}
	writeNote(j.a, note)

	if j.keptTree == "" {
		return nil
	}
	return j.keep(tree, environment.Clone{URL: m.url, Commit: commit, Note: note})
}

// writeNote writes a line to the standard error of an attempt, unless note is empty.
func writeNote(a *execution.Attempt, note string) {
	if note != "" {
		fmt.Fprintf(a.Stderr, "scagent: warning: %s\n", note)
	}
}

// largeFiles replaces Git LFS pointers with the contents of the files. It leaves the pointers if
// the policy restricts hosts, because the repository chooses where the contents come from. It also
// leaves them with Config.NoLargeFiles, on a worker without git-lfs, and if the download fails for a
// work tree that won't be cached. In those cases, note is a warning for the user.
func (j *job) largeFiles(m *mirror, tree string) (note string, err error) {
	pointers, err := j.gitIn(tree, "ls-files", "-z", "--", ":(attr:filter=lfs)")
	if err != nil || pointers == "" {
		return "", err
	}
	j.hasLargeFiles = true

	reason := "this worker's policy limits the hosts that git may contact"
	if len(j.r.cfg.Hosts) == 0 && !j.r.cfg.NoLargeFiles {
		// Without all three filters, git-lfs considers itself not installed: it fetches the
		// files, leaves the pointers, and exits with 0.
		_, err = j.git(m.scheme, "", "-C", tree,
			"-c", "filter.lfs.clean=git-lfs clean -- %f",
			"-c", "filter.lfs.smudge=git-lfs smudge -- %f",
			"-c", "filter.lfs.process=git-lfs filter-process",
			"-c", "filter.lfs.required=true",
			"lfs", "pull")

		failed, gitFailed := errors.AsType[*gitError](err)
		switch {
		case !gitFailed || failed.isFull():
			return "", err
		case failed.says("'lfs' is not a git command"):
			reason = "git-lfs isn't installed on this worker"
		case j.keptTree != "": // fail, or the cached environment would keep the pointers for good
			return "", &process.Error{Code: tasks.Internal, Text: fmt.Sprintf("can't download the LFS files of repository %.200s: %s", m.url, failed.line())}
		default:
			reason = failed.line()
		}
	}

	n := strings.Count(pointers, "\x00")
	return fmt.Sprintf("%d LFS %s downloaded: %s", n, phrase.Plural(n, "file wasn't", "files weren't"), reason), nil
}
