package inplace

import (
	"io/fs"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/project/gitdir"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// subject is a project file that a task has changed or removed. It answers the questions that
// package decide asks about the file.
type subject struct {
	local.Comparison
	v    *delivery
	name string
}

// subjectAt returns the subject for the named file. here describes the local file, and arriving is
// the task's version. Either may be nil.
func (v *delivery) subjectAt(name string, here fs.FileInfo, arriving *local.File) *subject {
	s := &subject{v: v, name: name}
	s.Sent = v.sentFile(name)
	s.Present = local.With(v.disk.root, name, here)
	v.recallHash(name, s.Present)
	s.Arriving = arriving
	s.Path = filepath.Join(v.top, name)
	s.Ledger = v.ledger
	s.Delivery = &v.done
	return s
}

// sentFile returns the file or link that was uploaded as name, or nil if there was none.
func (v *delivery) sentFile(name string) *filetree.Former {
	if f := v.formers[name]; f != nil && !f.Mode.IsDir() {
		return f
	}
	return nil
}

// stagedFile returns the staged file for e, or nil if it is no longer in the stage.
func (v *delivery) stagedFile(e *Entry) *local.File {
	f := local.At(v.disk.root, v.stagedName(e))
	if f != nil {
		f.SetSum(e.Hash)
	}
	return f
}

func (s *subject) holds(fact decide.Fact) bool {
	v := s.v
	switch fact {
	case decide.IsCommandOutput:
		return slices.Contains(v.project.Logs, s.name)
	case decide.IsDoubtful:
		return v.IsDoubtful
	case decide.InCache:
		return project.IsInCacheDir(v.project, s.name) || v.isInCache(s.name)
	case decide.StaysInGit:
		return s.staysInGit()
	case decide.IsGitIndex:
		_, below := gitdir.Split(s.name)
		return below != "" && gitdir.KindOf(below, false) == gitdir.Index
	case decide.IsLockFile:
		return isLockFile(s.name)
	case decide.SentBeside:
		return s.Sent != nil && s.Sent.Added
	case decide.AsCovered:
		return s.Present.Is(v.covered[s.name])
	case decide.FromFailedAttempt:
		return !v.isAside && v.ledger.HasFailedFile(v.failedFile(s.name, s.Present), v.project)
	case decide.ChangedSinceSent:
		return s.isNewHere()
	case decide.SeemsResult:
		return s.isNewHere() && s.Present.IsDatedBack()
	}
	return s.Holds(fact)
}

// isNewHere reports whether the user or a task has written the file since the project was sent.
func (s *subject) isNewHere() bool {
	if s.v.written[s.name] || s.v.isAside {
		return s.v.written[s.name]
	}
	return s.Present.LastChange().After(s.v.project.SentAt)
}

// isEdit reports whether the task's version is an edit of one of the user's files. See
// ledger.Maker.IsEdit.
func (s *subject) isEdit() bool {
	return s.Sent != nil && !(s.Holds(decide.MadeByJob) && s.Holds(decide.AsSent))
}

func (v *delivery) failedFile(name string, f *local.File) ledger.FailedFile {
	return ledger.FailedFile{Index: v.Index, Name: name, Sum: f.Sum()}
}

func (v *delivery) isInCache(name string) bool {
	if name == "." {
		return false
	}

	dir := path.Dir(name)
	isCache, isKnown := v.caches[dir]
	if !isKnown {
		tag := path.Join(dir, local.CacheTag)
		isCache = v.arriving[tag] || v.disk.has(tag) || v.isInCache(dir)
		v.caches[dir] = isCache
	}
	return isCache
}

// lockFilePatterns match the names of package managers' lock files, such as Cargo.lock and
// pnpm-lock.yaml.
var lockFilePatterns = []string{"*.lock", "*.lockfile", "*-lock.*", "*.lock.*", "go.sum", "go.work.sum", "go.mod"}

func isLockFile(name string) bool {
	return slices.ContainsFunc(lockFilePatterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, path.Base(name)) // the patterns are valid
		return matches
	})
}
