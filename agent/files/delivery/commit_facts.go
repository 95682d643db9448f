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
	"github.com/scagent/scagent/tasks/store/tree"
)

// sentInputs says when and from where the inputs of a task were read.
type sentInputs struct {
	tasks.Sent
	isGuessed bool      // the task has no record, so the current directory is assumed
	started   time.Time // of the task, by the worker's clock
}

// sentInputsOf returns the inputs of a task. sent may be nil.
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

// subject is a result of -out about which package decide is asked.
type subject struct {
	local.Comparison
	*arrival
	d *outputs

	wasEdit bool // isEdit before the present file has gone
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
	case decide.IsNewer: // a task may give a file an old time, so its start counts too
		return s.Present != nil && s.Present.ModTime().After(s.ModTime) && s.Present.ModTime().After(s.d.inputs.started)
	}
	return s.Holds(fact)
}

// wasSent asks the sources if the worker is too old to say.
func (s *subject) wasSent() bool {
	switch {
	case s.Sent != nil, s.Change == tree.Unchanged:
		return true
	case s.Change == tree.Made, s.Present == nil:
		return false
	}
	return !s.d.inputs.isGuessed && s.isSource()
}

// isAsSent asks the time if the worker has no sum of the input.
func (s *subject) isAsSent() bool {
	if s.Sent != nil && s.Sent.Sum != "" {
		return s.Present.Is(s.Sent)
	}
	return s.Present != nil && s.wasSent() && s.isSource() && !s.holds(decide.ChangedSinceSent)
}

// replacesFileOfUser reports whether the present file is an input that no job has made.
func (s *subject) replacesFileOfUser() bool { return !s.Holds(decide.MadeByJob) && s.isAsSent() }

// isEdit returns ledger.Maker.IsEdit for the arriving version.
func (s *subject) isEdit() bool {
	return s.wasSent() && !(s.Holds(decide.MadeByJob) && s.isAsSent())
}

// isUnchangedInput asks the time if the worker does not know: an input has the time of its source, which is before the task began.
func (s *subject) isUnchangedInput() bool {
	isOld := s.ModTime.Before(s.d.inputs.At) && s.ModTime.Before(s.d.inputs.started)
	return s.Change == tree.Unchanged || s.Change == tree.ChangeUnknown && s.isInTree && isOld
}

// mayBeEdited reports whether a difference between an unchanged input and the file here is an edit. The file may also be
// the result of another task, which the input has to replace.
func (s *subject) mayBeEdited() bool {
	in, here := &s.d.inputs, s.Present

	switch isSource := s.isSource(); {
	case s.Change != tree.Unchanged: // it may also be an old file that the task has unpacked or renamed
		return isSource && here.LastChange().After(in.At)
	case isSource && (!in.isGuessed || here.ModTime().After(s.ModTime)):
		return true
	}
	return here.HasTimeOfWrite() && here.ModTime().After(in.At)
}

// differs reports whether the present file has other contents, or has got another mode since the submission.
func (s *subject) differs() bool {
	here := s.Present
	hasNewMode := here.Mode().IsRegular() && here.Mode() != s.Mode && here.LastChange().After(s.d.inputs.At)
	return hasNewMode || !here.Equals(s.Arriving)
}

// isSource reports whether an input with the name of the result was read from the present file.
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
