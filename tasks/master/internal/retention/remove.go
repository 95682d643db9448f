package retention

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Forget removes the ended job that e belongs to, even if the job is protected.
func (s *Store) Forget(e *Item) {
	for _, run := range s.itemsOfJob(e) {
		if cache := s.cfg.Versions; cache != nil {
			cache.EvictWhenUnused(run.Trees)
		}
	}

	s.removeReusableOf(s.RunsOf(e.ID))
	s.removeJobs(map[*Item]tasks.RemovalReason{e: tasks.RemovedOnRequest})
}

// removeJobs removes the job of each item in reasons. A job's first run is removed first, so that
// if the agent is killed partway through, no job is left with outdated results.
func (s *Store) removeJobs(reasons map[*Item]tasks.RemovalReason) {
	if len(reasons) == 0 {
		return
	}

	byID := func(a, b *Item) int { return a.ID.Compare(b.ID) }
	for _, e := range slices.SortedFunc(maps.Keys(reasons), byID) {
		for _, run := range slices.SortedFunc(slices.Values(s.itemsOfJob(e)), byID) {
			s.remove(run, reasons[e])
		}
	}
	s.ended = slices.DeleteFunc(s.ended, func(e *Item) bool { return e.isRemoved })
}

// remove deletes an item from memory and disk. The caller takes it out of Store.ended.
func (s *Store) remove(e *Item, why tasks.RemovalReason) {
	e.isRemoved = true
	delete(s.retried, e.ID)

	s.cfg.Owner.Removing(e, tasks.Removal{At: time.Now(), Reason: why})
	s.ForgetRecipe(e.ID)
	s.RemoveRemains(e.ID)

	s.size.Tasks -= e.taskCount()
	s.size.Bytes -= e.Bytes
	delete(s.byID, e.ID)

	e.EachFile(s.cfg.Contents.Discard)
	if !e.Durable {
		return
	}

	if s.cfg.History.On() {
		s.cfg.History.Add(history.Event{Name: history.Forgotten, Tasks: e.forgotten()})
	}

	gone := []journal.Record{
		{Kind: record.KindRun, ID: e.ID},
		{Kind: record.KindTotals, ID: e.ID},
		{Kind: record.KindFetched, ID: e.ID},
		{Kind: record.KindChange, ID: e.ID},
		{Kind: record.KindSetupLogs, ID: e.ID},
		{Kind: record.KindExtremes, ID: e.ID},
		{Kind: record.KindReservation, ID: e.ID},
	}
	for _, id := range e.Tasks {
		gone = record.AppendEndRemoval(gone, id)
		if e.HadFiles {
			gone = append(gone, journal.Record{Kind: record.KindFetched, ID: id})
		}
	}
	s.cfg.Journal.Write(func(error) {}, gone...) // after an error the next start finds and removes them
	s.RemoveBlocks(e.Blocks)
}

// RemoveBlocks removes blocks and the ends of their tasks from the journal.
func (s *Store) RemoveBlocks(blocks []Block) {
	if len(blocks) == 0 {
		return
	}

	s.cfg.Owner.Go(func(ctx context.Context) {
		for _, b := range blocks {
			gone := []journal.Record{{Kind: record.KindBlock, ID: b.First}}
			for n := range b.Len {
				gone = record.AppendEndRemoval(gone, taskid.Plus(b.First, n))
				gone = append(gone, journal.Record{Kind: record.KindFiles, ID: taskid.Plus(b.First, n)})
			}

			done := make(chan struct{})
			s.cfg.Journal.Write(func(error) { close(done) }, gone...)
			select {
			case <-done:
			case <-ctx.Done(): // the next start removes the rest
				return
			}
		}
	})
}

// RemoveRemains removes the delivered files and the note of a run that is being removed or is
// already gone.
func (s *Store) RemoveRemains(run tasks.ID) {
	for _, d := range s.delivered.filesOf(run) {
		s.removeDelivery(d)
	}

	if _, hasNote := s.notes[run]; hasNote {
		delete(s.notes, run)
		s.cfg.Journal.Write(func(error) {}, journal.Record{Kind: record.KindNote, ID: run})
	}
}
