package delivery

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// sentInputs says when and from where the inputs of a task were read.
type sentInputs struct {
	tasks.Sent
	isGuessed bool      // the sources weren't recorded, so the current directory is assumed
	started   time.Time // when the task started, by the worker's clock
}

// sentInputsOf returns when and from where the inputs of t were read. If sent is nil, it assumes
// that they were read from the current directory when the task was queued.
func sentInputsOf(t *api.TaskStatus, sent *tasks.Sent) (in sentInputs) {
	if t.StartedAt != nil {
		in.started = t.StartedAt.Time
	}

	switch {
	case sent != nil:
		in.Sent = *sent
	case t.QueuedAt != nil:
		in.Sent = tasks.Sent{At: t.QueuedAt.Time, Sources: []tasks.Source{{Name: ".", Path: "."}}}
		in.isGuessed = true
	}
	return in
}

// subject is an -out file together with the local file at its destination. It answers the questions
// that package decide asks about them.
type subject struct {
	local.Comparison
	*arrival
	d *outputs

	wasEdit bool // the result of isEdit, taken before the local file is replaced
}

func (d *outputs) subjectOf(f *arrival) *subject {
	s := &subject{arrival: f, d: d}
	s.Ledger = d.r.ledger
	s.Delivery = &d.done

	s.Path = d.r.absolute(f.to.path)
	s.Sent = f.Input
	s.Present = local.At(local.Paths{}, f.to.path)
	s.Arriving = local.At(local.Paths{}, f.staged)
	return s
}

func (s *subject) holds(fact decide.Fact) bool {
	switch fact {
	case decide.IsReused:
		return s.d.task.Reused
	case decide.IsDoubtful:
		return notice.IsDoubtful(s.d.task)
	case decide.CatchesUp:
		return s.d.r.cfg.Purpose == decide.CatchingUp
	case decide.IsClaimed:
		return s.d.r.isClaimed(s.to.path)
	case decide.InCache:
		return isInCache(s.Path)
	case decide.AsArriving:
		if s.compared != nil && s.compared.IsCurrent() {
			return s.isAsCompared
		}
	case decide.WasSent:
		return s.wasSent()
	case decide.AsSent:
		return s.isAsSent()
	case decide.ChangedSinceSent:
		return s.Present.LastChange().After(s.d.inputs.At)
	case decide.ArrivesAsSent:
		return s.isUnchangedInput()
	case decide.SeemsEdited:
		return s.Present != nil && s.mayBeEdited() && s.differs()
	case decide.IsNewer: // a task can backdate a file, so compare with its start too
		return s.Present != nil && s.Present.ModTime().After(s.ModTime) && s.Present.ModTime().After(s.d.inputs.started)
	}
	return s.Holds(fact)
}

// wasSent reports whether the result was also one of the task's inputs. For a stored entry without
// a Change, it checks the recorded sources of the inputs.
func (s *subject) wasSent() bool {
	switch {
	case s.Sent != nil, s.Change == filetree.Unchanged:
		return true
	case s.Change == filetree.Made, s.Present == nil:
		return false
	}
	return !s.d.inputs.isGuessed && s.isSource()
}

// isAsSent reports whether the local file is unchanged since it was uploaded as an input. It
// compares checksums if the worker sent one, and times otherwise.
func (s *subject) isAsSent() bool {
	if s.Sent != nil && s.Sent.Sum != "" {
		return s.Present.Is(s.Sent)
	}
	return s.Present != nil && s.wasSent() && s.isSource() && !s.holds(decide.ChangedSinceSent)
}

// replacesFileOfUser reports whether the local file is an unchanged input that belongs to the user,
// as opposed to the result of an earlier job.
func (s *subject) replacesFileOfUser() bool { return !s.Holds(decide.MadeByJob) && s.isAsSent() }

// isEdit reports whether the result is an edited version of one of the user's files. See
// ledger.Maker.IsEdit.
func (s *subject) isEdit() bool {
	return s.wasSent() && !(s.Holds(decide.MadeByJob) && s.isAsSent())
}

// isUnchangedInput reports whether the result is an input that the task didn't change. If the
// worker can't tell, the modification time decides: an input keeps the time of its source file,
// which is earlier than the start of the task.
func (s *subject) isUnchangedInput() bool {
	isOld := s.ModTime.Before(s.d.inputs.At) && s.ModTime.Before(s.d.inputs.started)
	return s.Change == filetree.Unchanged || s.Change == filetree.ChangeUnknown && s.isInTree && isOld
}

// mayBeEdited reports whether the user may have edited the local file, given that the task returned
// its input unchanged. A difference between the two isn't proof, because the local file could also
// be another task's result, which the input must replace.
func (s *subject) mayBeEdited() bool {
	in, here := &s.d.inputs, s.Present

	switch isSource := s.isSource(); {
	case s.Change != filetree.Unchanged: // it could also be an old file that the task unpacked or renamed
		return isSource && here.LastChange().After(in.At)
	case isSource && (!in.isGuessed || here.ModTime().After(s.ModTime)):
		return true
	}
	return here.HasTimeOfWrite() && here.ModTime().After(in.At) && !s.Holds(decide.AsDelivered)
}

// differs reports whether the local file's contents differ from the result, or its mode differs and
// the file has changed since the job was submitted.
func (s *subject) differs() bool {
	here := s.Present
	hasNewMode := here.Mode().IsRegular() && here.Mode() != s.Mode && here.LastChange().After(s.d.inputs.At)
	return hasNewMode || !here.Equals(s.Arriving)
}

// isSource reports whether the local file is the one that was uploaded as the input with the
// result's name.
func (s *subject) isSource() bool {
	return slices.ContainsFunc(s.d.inputs.Sources, func(source tasks.Source) bool {
		below := s.Name
		if source.Name != "." {
			rest, found := strings.CutPrefix(s.Name+"/", source.Name+"/")
			if !found {
				return false
			}
			below = rest
		}

		read, err := os.Lstat(filepath.Join(source.Path, filepath.FromSlash(below)))
		return err == nil && os.SameFile(read, s.Present.FileInfo)
	})
}

func isInCache(path string) bool {
	for dir := filepath.Dir(path); dir != path; path, dir = dir, filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, local.CacheTag)); err == nil {
			return true
		}
	}
	return false
}
