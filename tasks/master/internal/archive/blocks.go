package archive

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/wire"
)

// cachedBlock is the most recently read block. It is cached because a listing usually reads several
// of its tasks in a row.
type cachedBlock struct {
	record.Span
	rec *record.Block
}

// Block reads a block from the journal, and finds out which of its tasks have ended.
func (ar *Archive) Block(first tasks.ID) (rec *record.Block, ended map[tasks.ID]bool, err error) {
	if rec, err = record.Read[record.Block](ar.journal, record.KindBlock, first); err != nil {
		return nil, nil, err
	}
	ended, err = record.Ended(ar.journal, record.Span{First: first, Len: len(rec.Specs)})
	return rec, ended, err
}

// find returns the block that contains a task, and the task's position in that block.
func (ar *Archive) find(id tasks.ID) (rec *record.Block, position int, err error) {
	if last := ar.last.Load(); last != nil {
		if n, ok := last.Position(id); ok {
			return last.rec, n, nil
		}
	}

	// Only the last block that begins at or before id can contain the task.
	s := record.Scanner{Reader: ar.journal}
	for first := range s.IDsDownFrom(record.KindBlock, taskid.Plus(id, 1)) {
		if rec, err = record.Read[record.Block](s.Reader, record.KindBlock, first); err != nil {
			return nil, 0, Unknown(err)
		}

		read := &cachedBlock{record.Span{First: first, Len: len(rec.Specs)}, rec}
		if n, ok := read.Position(id); ok {
			ar.last.Store(read)
			return rec, n, nil
		}
		break
	}

	return nil, 0, cmp.Or(s.Err, tasks.ErrUnknown)
}

// BlockTask returns the decoded task with the given id, the block that contains it, and its
// position in that block.
func (ar *Archive) BlockTask(id tasks.ID) (t tasks.Task, rec *record.Block, position int, err error) {
	if rec, position, err = ar.find(id); err == nil {
		t, err = wire.DecodeTask(rec.Specs[position])
	}
	return t, rec, position, err
}

// Complete fills in the fields of r that are stored in the task's block rather than in its result
// record.
func (ar *Archive) Complete(r *tasks.Result) error {
	what, rec, n, err := ar.BlockTask(r.ID)
	if err != nil {
		return err
	}

	r.Run = rec.Run
	r.Index = int(rec.Indexes[n])
	r.QueuedAt = rec.QueuedAt.Time()
	r.Name = rec.Name
	r.Kind = what.Kind
	r.Owner = what.Owner
	r.Line = what.Line()
	r.Input = what.InputText
	r.Environment = what.Environment()
	r.Origin = OriginOf(rec.Specs[n], &r.Outcome)
	return nil
}

// cachedSpan returns the id range of the cached block if it contains id. Otherwise it returns a
// range that contains only id.
func (ar *Archive) cachedSpan(id tasks.ID) record.Span {
	if last := ar.last.Load(); last != nil && last.Compare(id) == 0 {
		return last.Span
	}
	return record.Span{First: id, Len: 1}
}

// OriginOf returns the Origin of a result, or nil if the task made no files.
func OriginOf(spec []byte, o *tasks.Outcome) *tasks.Origin {
	if len(o.Outputs)+len(o.Temp)+len(o.TempDirs) == 0 {
		return nil
	}

	origin := &tasks.Origin{}
	if what, err := wire.DecodeTask(spec); err == nil {
		if what.Origin != nil {
			origin.Places = what.Origin.Places
		}
		origin.Outputs = what.Outputs
		origin.OutputsAlways = what.OutputsAlways
		origin.OutputsTemp = what.OutputsTemp
		origin.Sent = uploaded.Sent(&what)
		origin.Project = what.Project
		origin.Always = what.Always
	}
	return origin
}

// ForgetBlock clears the cached block. Call it after replacing a block in the journal.
func (ar *Archive) ForgetBlock() { ar.last.Store(nil) }
