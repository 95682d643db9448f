package retention

import (
	"container/list"
	"sync/atomic"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/journal"
)

// delivery is a part of a result that a client has already received. It no longer counts towards
// its item's size, but is removed with the item at the latest.
type delivery struct {
	deliveryKey
	run     tasks.ID
	class   rules.Class
	files   []record.File // the files that it keeps alive; nil for output
	bytes   int64         // on disk
	element *list.Element

	reusable *reusable // set only for reusable results
}

type deliveryKey struct {
	task     tasks.ID
	isOutput bool
}

type deliveries struct {
	queues [rules.DeliveredClasses]list.List // the oldest first
	bytes  [rules.DeliveredClasses]atomic.Int64
	byTask map[deliveryKey]*delivery
	byRun  map[tasks.ID]map[*delivery]bool
	byKey  map[tasks.ID]*delivery // reusable results, which aren't in the other maps

	newestKeys map[tasks.ID]tasks.ID // the newest key for each record.Reusable.OwnKey
	crowdedOut map[tasks.ID]bool     // the keys of results that were removed for lack of space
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
	d.element = ds.queues[d.class].PushBack(d)
	ds.bytes[d.class].Add(d.bytes)
}

func (ds *deliveries) dequeue(d *delivery) {
	ds.queues[d.class].Remove(d.element)
	ds.bytes[d.class].Add(-d.bytes)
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

// RestoreDelivery adds a delivery to the store without writing it to the journal. The caller must
// already have called Contents.Hold for its files.
func (s *Store) RestoreDelivery(task tasks.ID, rec *record.Delivery) {
	d := &delivery{deliveryKey: deliveryKey{task: task}, run: rec.Run, files: rec.Files}
	if rec.ByOther {
		d.class = rules.OthersFiles
	}

	for _, f := range rec.Files {
		d.bytes += budget.OnDisk(f.Size)
	}
	s.delivered.add(d)
}

// addDelivery adds a delivery, writes it to the journal, and enforces the limits. Its files must
// already be held.
func (s *Store) addDelivery(task tasks.ID, rec *record.Delivery) {
	if earlier := s.delivered.byTask[deliveryKey{task: task}]; earlier != nil { // a crash has left the files in the item too
		s.removeDelivery(earlier)
	}

	s.RestoreDelivery(task, rec)
	s.writeDelivery(s.delivered.byTask[deliveryKey{task: task}], record.Encode(rec))
	s.fitNewDelivery()
}

// OutputDelivered notes that a client has read the transcript of a task.
func (s *Store) OutputDelivered(run, task tasks.ID, bytes int64) {
	s.ForgetOutput(task)
	s.delivered.add(&delivery{deliveryKey: deliveryKey{task, true}, run: run, class: rules.ReadOutput, bytes: bytes})
}

// ForgetOutput stops tracking a task's transcript. The Owner calls it when it removes the
// transcript.
func (s *Store) ForgetOutput(task tasks.ID) {
	if d := s.delivered.byTask[deliveryKey{task, true}]; d != nil {
		s.delivered.forget(d)
	}
}

func (s *Store) removeDelivery(d *delivery) {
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

// DeliveredStock returns the size in bytes of each class below rules.DeliveredClasses. It can be
// called without the lock.
func (s *Store) DeliveredStock() (stock rules.Stock) {
	for class := range s.delivered.bytes {
		stock[class] = s.delivered.bytes[class].Load()
	}
	return stock
}

// removeDelivered removes the oldest data of a class until it has freed n bytes. It returns the
// number of bytes freed.
func (s *Store) removeDelivered(class rules.Class, n int64, why tasks.RemovalReason) (freed int64) {
	for q := &s.delivered.queues[class]; freed < n && q.Len() > 0; {
		oldest := q.Front().Value.(*delivery)
		if oldest.reusable != nil {
			freed += s.reduceReusable(oldest, why)
			continue
		}

		freed += oldest.bytes
		s.removeAndNote(oldest, why)
	}
	return freed
}

func (s *Store) removeAndNote(d *delivery, why tasks.RemovalReason) {
	s.removeDelivery(d)

	if isOfStoredRun := d.task != d.run; isOfStoredRun {
		s.NoteRemoval(d.run, why)
	}
}

// fitNewDelivery brings the class rules.OwnersFiles back within the limits after a delivery was
// added.
func (s *Store) fitNewDelivery() {
	q := &s.delivered.queues[rules.OwnersFiles]
	if q.Len() == 0 {
		return
	}

	// If the new files can't fit at all, remove them first, so that they don't evict the others.
	room := s.limits.RoomForDelivered(s.Usage())
	if newest := q.Back().Value.(*delivery); newest.bytes > room {
		s.removeAndNote(newest, tasks.RemovedForBytes)
	}

	s.removeDelivered(rules.OwnersFiles, s.DeliveredStock()[rules.OwnersFiles]-room, tasks.RemovedForBytes)
	s.limitNumberOf(rules.OwnersFiles)
}

// limitNumberOf removes the oldest deliveries of a class until there are no more than -retain-tasks
// allows. This bounds the memory that the class uses.
func (s *Store) limitNumberOf(class rules.Class) {
	for s.delivered.queues[class].Len() > s.limits.Tasks {
		s.removeDelivered(class, 1, tasks.RemovedForNumber)
	}
}

// awaitsOwner reports whether e's files were fetched by other users but not yet by the owner. This
// state is marked by a delivery that is stored under the run's id.
func (s *Store) awaitsOwner(e *Item) bool {
	return e.Durable && s.delivered.queues[rules.OthersFiles].Len() > 0 && s.delivered.byTask[deliveryKey{task: e.ID}] != nil
}
