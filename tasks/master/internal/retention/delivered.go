package retention

import (
	"container/list"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Part is a kind of delivered data. On a full disk, the kinds give way in the order of their values.
type Part uint8

const (
	// OwnersFiles are files and values that the owner of the job has. They use what all else leaves of the limits.
	OwnersFiles Part = iota

	// Output is the transcript of a task. The Owner stores it.
	Output

	// Reusable are whole results for later tasks with the same key. They outlive their jobs (reusable.go).
	Reusable
	// OthersFiles are files that only another user has. The limits do not apply, because the owner may still come for them.
	OthersFiles
	// Promised are reusable results for which a client has not sent its files. The limits do not apply.
	Promised

	partCount
)

// delivery is a part of a result that a client has. It no longer belongs to its item, but ends with that at the latest.
type delivery struct {
	deliveryKey
	run     tasks.ID
	part    Part
	files   []record.File // held; nil for Output
	bytes   int64         // on disk
	element *list.Element

	reusable *reusable // nil for other parts
}

type deliveryKey struct {
	task     tasks.ID
	isOutput bool
}

type deliveries struct {
	queues [partCount]list.List // the oldest first
	bytes  [partCount]atomic.Int64
	byTask map[deliveryKey]*delivery
	byRun  map[tasks.ID]map[*delivery]bool
	byKey  map[tasks.ID]*delivery // the reusable ones, which the other maps lack
}

func (ds *deliveries) add(d *delivery) {
	if ds.byTask == nil {
		ds.byTask = map[deliveryKey]*delivery{}
		ds.byRun = map[tasks.ID]map[*delivery]bool{}
	}
	if ds.byRun[d.run] == nil {
		ds.byRun[d.run] = map[*delivery]bool{}
	}

	ds.enqueue(d)
	ds.byTask[d.deliveryKey] = d
	ds.byRun[d.run][d] = true
}

func (ds *deliveries) enqueue(d *delivery) {
	d.element = ds.queues[d.part].PushBack(d)
	ds.bytes[d.part].Add(d.bytes)
}

func (ds *deliveries) dequeue(d *delivery) {
	ds.queues[d.part].Remove(d.element)
	ds.bytes[d.part].Add(-d.bytes)
}

func (ds *deliveries) forget(d *delivery) {
	ds.dequeue(d)
	delete(ds.byTask, d.deliveryKey)

	delete(ds.byRun[d.run], d)
	if len(ds.byRun[d.run]) == 0 {
		delete(ds.byRun, d.run)
	}
}

// filesOf returns the delivered files of a task or a run.
func (ds *deliveries) filesOf(id tasks.ID) (found []*delivery) {
	if d := ds.byTask[deliveryKey{task: id}]; d != nil && d.run != id {
		return append(found, d)
	}

	for d := range ds.byRun[id] {
		if !d.isOutput {
			found = append(found, d)
		}
	}
	return found
}

// RestoreDelivery adds delivered files, which the caller has held.
func (s *Store) RestoreDelivery(task tasks.ID, rec *record.Delivery) {
	d := &delivery{deliveryKey: deliveryKey{task: task}, run: rec.Run, files: rec.Files}
	if rec.ByOther {
		d.part = OthersFiles
	}

	for _, f := range rec.Files {
		d.bytes += budget.OnDisk(f.Size)
	}
	s.delivered.add(d)
}

// addDelivery adds and records held files.
func (s *Store) addDelivery(task tasks.ID, rec *record.Delivery) {
	if earlier := s.delivered.byTask[deliveryKey{task: task}]; earlier != nil { // a crash has left the files in the item too
		s.removeDelivery(earlier)
	}

	s.RestoreDelivery(task, rec)
	s.writeDelivery(s.delivered.byTask[deliveryKey{task: task}], record.Encode(rec))
	s.trimDelivered()
}

// OutputDelivered notes that a client has read the transcript of a task.
func (s *Store) OutputDelivered(run, task tasks.ID, bytes int64) {
	s.ForgetOutput(task)
	s.delivered.add(&delivery{deliveryKey: deliveryKey{task, true}, run: run, part: Output, bytes: bytes})
}

// ForgetOutput is called when the Owner removes a transcript.
func (s *Store) ForgetOutput(task tasks.ID) {
	if d := s.delivered.byTask[deliveryKey{task, true}]; d != nil {
		s.delivered.forget(d)
	}
}

func (s *Store) removeDelivery(d *delivery) {
	if d.reusable != nil {
		s.RemoveReusable(d.task)
		return
	}

	s.delivered.forget(d)
	if d.isOutput {
		s.cfg.Owner.RemoveOutput(d.run, d.task)
		return
	}

	s.discard(d.files)
	s.writeDelivery(d, nil)
}

func (s *Store) writeDelivery(d *delivery, value []byte) {
	if isOutsideJournal := d.task == d.run && len(d.files) > 0; !isOutsideJournal {
		s.cfg.Journal.Write(func(error) {}, journal.Record{Kind: record.KindDelivery, ID: d.task, Value: value})
	}
}

func (s *Store) discard(files []record.File) {
	for _, f := range files {
		s.cfg.Contents.Discard(f.Content())
	}
}

// DeliveredBytes returns the size of some parts. It needs no lock.
func (s *Store) DeliveredBytes(parts ...Part) (n int64) {
	for _, part := range parts {
		n += s.delivered.bytes[part].Load()
	}
	return n
}

// AllParts returns the parts in their order.
func AllParts() []Part { return []Part{OwnersFiles, Output, Reusable, OthersFiles, Promised} }

// GiveWay removes delivered data of some parts, the oldest first, until it has freed n bytes. It returns how many.
func (s *Store) GiveWay(n int64, parts ...Part) (freed int64) {
	for _, part := range parts {
		for q := &s.delivered.queues[part]; freed < n && q.Len() > 0; {
			oldest := q.Front().Value.(*delivery)
			freed += oldest.bytes
			s.removeDelivery(oldest)
		}
	}
	return freed
}

// UnusedBytes returns what the items leave of their limit.
func (s *Store) UnusedBytes() int64 {
	unused := s.limits.Bytes - s.size.Bytes
	for e := range s.open {
		unused -= e.Bytes
	}
	return unused
}

// trimDelivered keeps OwnersFiles within the limits.
func (s *Store) trimDelivered() {
	q := &s.delivered.queues[OwnersFiles]
	if q.Len() == 0 {
		return
	}

	// Files that cannot stay must not displace the others first.
	room := s.UnusedBytes() - s.cfg.Owner.OutputBytes() - s.DeliveredBytes(Reusable, Promised)
	if newest := q.Back().Value.(*delivery); newest.bytes > room {
		s.removeDelivery(newest)
	}

	s.GiveWay(s.DeliveredBytes(OwnersFiles)-room, OwnersFiles)
	for q.Len() > s.limits.Tasks {
		s.GiveWay(1, OwnersFiles)
	}
}

// awaitsOwner reports whether only other users have fetched the job of an item, and its owner still has time.
// A delivery with the id of a run marks that.
func (s *Store) awaitsOwner(e *Item, now time.Duration) bool {
	if !e.Durable || s.delivered.queues[OthersFiles].Len() == 0 || now >= e.EndedAt+UnfetchedAge {
		return false
	}

	isMarked := func(run tasks.ID) bool { return s.delivered.byTask[deliveryKey{task: run}] != nil }
	return slices.ContainsFunc(s.RunsOf(e.ID), isMarked)
}
