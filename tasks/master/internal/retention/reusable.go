package retention

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/store/budget"
)

// promiseTime is how long a client has for the submission of a task whose result was promised.
const promiseTime = 24 * time.Hour

type reusable struct {
	*record.Reusable
	promises   int
	promisedAt time.Duration
}

// AddReusable adds a result under a new key, and holds its files. The caller writes its records.
func (s *Store) AddReusable(key tasks.ID, rec *record.Reusable) {
	d := &delivery{deliveryKey: deliveryKey{task: key}, class: rules.Reusable, files: rec.Blobs(), bytes: sizeOfReusable(rec)}
	d.reusable = &reusable{Reusable: rec}
	for _, f := range d.files {
		s.cfg.Contents.Hold(f.Content())
	}

	if s.delivered.byKey == nil {
		s.delivered.byKey = map[tasks.ID]*delivery{}
	}
	s.delivered.byKey[key] = d
	s.delivered.enqueue(d)
}

// MakeRoomForReusable removes the earlier result of a key, and others that are in the way. It reports whether the new one fits.
func (s *Store) MakeRoomForReusable(key tasks.ID, rec *record.Reusable) bool {
	s.RemoveReusable(key)

	room := s.Limits().RoomForReusable(s.Usage()) - sizeOfReusable(rec)
	if room >= 0 {
		s.removeDelivered(rules.Reusable, s.DeliveredStock()[rules.Reusable]-room, tasks.RemovedForBytes)
	}
	return room >= 0
}

func sizeOfReusable(rec *record.Reusable) int64 {
	n := rec.Bytes
	for _, f := range rec.Blobs() {
		n += budget.OnDisk(f.Size)
	}
	return n
}

// Reusable returns the result of a key, or nil. It is constant.
func (s *Store) Reusable(key tasks.ID) *record.Reusable {
	if d := s.delivered.byKey[key]; d != nil {
		return d.reusable.Reusable
	}
	return nil
}

// Promise protects an existing result until Redeem, unless the disk is full.
func (s *Store) Promise(key tasks.ID) {
	d := s.delivered.byKey[key]
	d.reusable.promises++
	d.reusable.promisedAt = s.cfg.Clock.Now()
	s.requeueReusable(d)
}

// Redeem notes the use of an existing result, which then gives way last.
func (s *Store) Redeem(key tasks.ID) {
	d := s.delivered.byKey[key]
	d.reusable.promises = max(0, d.reusable.promises-1)
	s.requeueReusable(d)
}

func (s *Store) requeueReusable(d *delivery) {
	s.delivered.dequeue(d)

	d.class = rules.Reusable
	if d.reusable.promises > 0 {
		d.class = rules.Promised
	}
	s.delivered.enqueue(d)
}

// RemoveReusable removes the result of a key, if there is one.
func (s *Store) RemoveReusable(key tasks.ID) {
	d := s.delivered.byKey[key]
	if d == nil {
		return
	}

	delete(s.delivered.byKey, key)
	s.delivered.dequeue(d)
	s.discard(d.files)
	s.cfg.Journal.Write(func(error) {}, record.ReusableRemoval(key)...)
}

func (s *Store) endOldPromises() {
	for q := &s.delivered.queues[rules.Promised]; q.Len() > 0; {
		oldest := q.Front().Value.(*delivery)
		if s.cfg.Clock.Now()-oldest.reusable.promisedAt < promiseTime {
			break
		}

		oldest.reusable.promises = 0
		s.requeueReusable(oldest)
	}
}

// removeReusableOf removes the results that some runs have made.
func (s *Store) removeReusableOf(runs []tasks.ID) {
	for key, d := range s.delivered.byKey {
		if slices.Contains(runs, d.reusable.Run) && d.class != rules.Promised {
			s.RemoveReusable(key)
		}
	}
}
