package master

import (
	"cmp"
	"sync/atomic"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/wire"
)

// blockReader reads the tasks of durable batches from the journal. It needs no lock.
type blockReader struct {
	cfg  *Config
	last atomic.Pointer[cachedBlock]
}

// cachedBlock is the block that was read last. Lists read several of its tasks in a row.
type cachedBlock struct {
	record.Span
	rec *record.Block
}

// read reads a block from the journal, and finds out which of its tasks have ended.
func (br *blockReader) read(first tasks.ID) (rec *record.Block, ended map[tasks.ID]bool, err error) {
	if rec, err = record.Read[record.Block](br.cfg.Journal, record.KindBlock, first); err != nil {
		return nil, nil, err
	}
	ended, err = record.Ended(br.cfg.Journal, record.Span{First: first, Len: len(rec.Specs)})
	return rec, ended, err
}

// find returns the block that has a task, and the position of the task in it.
func (br *blockReader) find(id tasks.ID) (rec *record.Block, position int, err error) {
	if last := br.last.Load(); last != nil {
		if n, ok := last.Position(id); ok {
			return last.rec, n, nil
		}
	}

	// Only the last block that begins at or before id can have the task.
	s := record.Scanner{Reader: br.cfg.Journal}
	for first := range s.IDsDownFrom(record.KindBlock, id.Plus(1)) {
		if rec, err = record.Read[record.Block](s.Reader, record.KindBlock, first); err != nil {
			return nil, 0, unknown(err)
		}

		read := &cachedBlock{record.Span{First: first, Len: len(rec.Specs)}, rec}
		if n, ok := read.Position(id); ok {
			br.last.Store(read)
			return rec, n, nil
		}
		break
	}

	return nil, 0, cmp.Or(s.Err, tasks.ErrUnknown)
}

// task is find with the decoded task.
func (br *blockReader) task(id tasks.ID) (t tasks.Task, rec *record.Block, position int, err error) {
	if rec, position, err = br.find(id); err == nil {
		t, err = wire.DecodeTask(rec.Specs[position])
	}
	return t, rec, position, err
}

// complete adds to a result what only the block of the task says.
func (br *blockReader) complete(r *tasks.Result) error {
	what, rec, n, err := br.task(r.ID)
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
	r.Origin = originOf(rec.Specs[n], &r.Outcome)
	return nil
}
