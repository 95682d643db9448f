package master

import (
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/reuse"
)

// keptResult is a stored result for Options.Reuse that has been read and verified.
type keptResult struct {
	*tasks.Result
	rec    *record.Reusable
	absent []tasks.OutputFile // outputs that the master no longer has, but the submitter may have
}

// search finds the result of a key. It takes several steps, because it reads without Master.mu.
type search struct {
	m *Master

	// These describe the last read.
	rec      *record.Reusable
	end      []byte
	result   *tasks.Result
	hasFiles bool
	err      error
}

// stepLocked returns the result for key, or the reason why there is none, or a pause that reads the
// result. It removes damaged results.
func (s *search) stepLocked(key tasks.ID, tags string) (*keptResult, reuse.Reason, *pause) {
	m := s.m
	switch rec := m.retention.Reusable(key); {
	case m.retention.WasCrowdedOut(key):
		return nil, reuse.NoRoom, nil
	case rec == nil || m.closed:
		return nil, "", nil
	case tags != "" && rec.Tags != "" && tags != rec.Tags:
		return nil, reuse.Tags, nil
	case rec != s.rec:
		s.rec = rec
		s.hasFiles = m.retention.HasFilesOfReusable(key)
		return nil, "", &pause{wait: func(context.Context) error {
			s.err = s.read(key)
			return nil
		}}
	case s.err == errExpelled:
		return nil, reuse.RemovedHost, nil
	case s.err != nil:
		m.cfg.log().Warn("tasks: a result cannot be reused", logs.Quoted("cause", s.err))
		m.retention.RemoveReusable(key)
		return nil, reuse.Missing, nil
	case s.hasFiles && m.retention.HasFilesOfReusable(key):
		return &keptResult{Result: s.result, rec: rec}, "", nil
	}

	m.retention.RemoveFilesOfReusable(key)
	return s.withoutFiles(), reuse.NoRoom, nil
}

func (s *search) read(key tasks.ID) (err error) {
	m := s.m
	if m.cfg.WasRemoved != nil && m.cfg.WasRemoved(s.rec.WorkerID) {
		return errExpelled
	}

	if err := m.checkBlobs(s.rec.Essentials()); err != nil {
		return err
	}
	s.hasFiles = s.hasFiles && m.checkBlobs(s.rec.Files) == nil

	if end, isUnwritten := m.unwrittenEnds.Load(s.rec); isUnwritten {
		s.end = end.([]byte)
	} else if s.end, err = m.cfg.Journal.Get(record.KindReusedEnd, key); err != nil {
		return err
	}

	s.result, _, err = record.DecodeEnd(key, s.end)
	return err
}

func (m *Master) checkBlobs(blobs []record.File) error {
	for _, f := range blobs {
		intact, err := m.openBlob(f.Content())
		if err != nil {
			return err
		}
		intact.Close()
	}
	return nil
}

// withoutFiles returns the result for use when its files are gone, with a listing in place of its
// output tree. It returns nil if even the submitter's copies of the files couldn't complete the
// result.
func (s *search) withoutFiles() *keptResult {
	r := *s.result
	if value := outputs.ValueContent(&r.Outcome, r.Kind); value != nil && value.Blob != "" && !s.rec.HasValueFile {
		return nil
	}

	if i := slices.IndexFunc(r.Outputs, isStoredTree); i >= 0 {
		listing := record.DecodeListing(s.end)
		if listing == nil {
			return nil
		}
		r.Outputs = slices.Concat(r.Outputs[:i], listing, r.Outputs[i+1:])
	}

	isInline := func(f tasks.OutputFile) bool { return f.Blob == "" }
	return &keptResult{Result: &r, rec: s.rec, absent: slices.DeleteFunc(slices.Clone(withoutValue(&r)), isInline)}
}

// HasReusable reports whether FindReusable finds a result.
func (m *Master) HasReusable(ctx context.Context, s tasks.Submission, promise bool) (bool, error) {
	miss, err := m.FindReusable(ctx, s, promise)
	return miss == nil && err == nil, err
}

// FindReusable checks whether a submission with Options.Reuse would reuse an earlier result. It
// returns nil if so, and otherwise describes the miss. The task may contain placeholders instead of
// files. If promise is set, the result is kept for up to 24 hours until the submission arrives or,
// with Options.Renew, is removed.
//
// A task that uses files of other jobs doesn't have a complete key yet, so it always misses. The
// Miss then lists the files that its latest result lacks.
func (m *Master) FindReusable(ctx context.Context, s tasks.Submission, promise bool) (*reuse.Miss, error) {
	if err := m.setReuseKey(ctx, &s, nil); err != nil {
		return nil, err
	}

	isKeyKnown := len(s.Task.JobInputs) == 0
	search := search{m: m}
	miss := &reuse.Miss{}

	err := m.stepwise(ctx, func() (*pause, error) {
		key := reuse.KeyOf(&s.Task)
		if !isKeyKnown {
			key = m.retention.NewestKey(key)
		}

		if s.Options.Renew {
			if miss.Reason = reuse.Renewed; promise && !m.closed {
				m.retention.RemoveReusable(key)
			}
			return nil, nil
		}

		kept, reason, read := search.stepLocked(key, reuse.TagsOf(&s.Task))
		if miss.Reason = reason; kept == nil {
			return read, nil
		}

		if isKeyKnown && promise {
			m.retention.Promise(key)
		}
		if miss.Files = kept.absent; isKeyKnown && len(kept.absent) == 0 {
			miss = nil
		}
		return nil, nil
	})
	return miss, err
}
