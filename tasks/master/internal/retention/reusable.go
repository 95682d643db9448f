package retention

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/store/budget"
)

// promiseTime is how long a promised result is protected while the client submits the task that
// will reuse it.
const promiseTime = 24 * time.Hour

type reusable struct {
	*record.Reusable
	promises   int
	promisedAt time.Duration
}

// AddReusable adds a result under a new key, and holds its blobs. The caller writes its records.
func (s *Store) AddReusable(key tasks.ID, rec *record.Reusable, withFiles bool) {
	d := &delivery{deliveryKey: deliveryKey{task: key}, reusable: &reusable{Reusable: rec}, files: rec.Essentials()}
	if withFiles {
		d.files = rec.Blobs()
	}
	for _, f := range d.files {
		s.cfg.Contents.Hold(f.Content())
	}

	if s.delivered.byKey == nil {
		s.delivered.byKey = map[tasks.ID]*delivery{}
		s.delivered.newestKeys = map[tasks.ID]tasks.ID{}
	}
	s.delivered.byKey[key] = d
	delete(s.delivered.crowdedOut, key)
	if !rec.OwnKey.IsZero() {
		s.delivered.newestKeys[rec.OwnKey] = key
	}
	s.enqueueReusable(d)
}

// ReplaceReusable stores a result under key, replacing any earlier one, and then enforces the
// limits. It reports whether the new result was kept.
func (s *Store) ReplaceReusable(key tasks.ID, rec *record.Reusable, withFiles bool) bool {
	s.RemoveReusable(key)

	// A result that can't fit at all must not evict the others first.
	room := s.Limits().RoomForReusable(s.Usage())
	if sizeOfReusable(rec, rec.Essentials()) > room {
		s.noteCrowdedOut(key)
		return false
	}
	s.AddReusable(key, rec, withFiles && sizeOfReusable(rec, rec.Blobs()) <= room)

	var excess rules.Stock
	excess[rules.Reusable], excess[rules.Listed] = s.Limits().ExcessOfReusable(s.Usage())
	s.RemoveBulk(excess, tasks.RemovedForBytes)
	return s.Reusable(key) != nil
}

func sizeOfReusable(rec *record.Reusable, blobs []record.File) int64 {
	n := rec.Bytes
	for _, f := range blobs {
		n += budget.OnDisk(f.Size)
	}
	return n
}

// Reusable returns the result stored under key, or nil. The caller may modify only its Tags.
func (s *Store) Reusable(key tasks.ID) *record.Reusable {
	if d := s.delivered.byKey[key]; d != nil {
		return d.reusable.Reusable
	}
	return nil
}

// NewestKey returns the key of the newest result whose record.Reusable.OwnKey equals ownKey, or
// zero if there is none.
func (s *Store) NewestKey(ownKey tasks.ID) tasks.ID { return s.delivered.newestKeys[ownKey] }

// HasFilesOfReusable reports whether an existing result has all its blobs.
func (s *Store) HasFilesOfReusable(key tasks.ID) bool {
	d := s.delivered.byKey[key]
	return len(d.files) == len(d.reusable.Files)+len(d.reusable.Segments)
}

// RemoveFilesOfReusable removes the blobs of an existing result, except for its Essentials. Its
// records aren't updated, so after a restart the agent finds the files missing.
func (s *Store) RemoveFilesOfReusable(key tasks.ID) {
	d := s.delivered.byKey[key]
	essentials := d.reusable.Essentials()

	s.discard(d.files[:len(d.files)-len(essentials)])
	d.files = essentials
	s.requeueReusable(d)
}

// reduceReusable frees space in two stages. If the result has files or promises, it drops those.
// Otherwise it removes the whole result.
func (s *Store) reduceReusable(d *delivery, why tasks.RemovalReason) (freed int64) {
	before := d.bytes
	if len(d.files) > len(d.reusable.Essentials()) || d.reusable.promises > 0 {
		d.reusable.promises = 0
		s.RemoveFilesOfReusable(d.task)
		return before - d.bytes
	}

	s.RemoveReusable(d.task)
	if why != tasks.RemovedOnRequest {
		s.noteCrowdedOut(d.task)
	}
	return before
}

func (s *Store) noteCrowdedOut(key tasks.ID) {
	if keys := s.delivered.crowdedOut; keys == nil || len(keys) > s.limits.Tasks {
		s.delivered.crowdedOut = map[tasks.ID]bool{}
	}
	s.delivered.crowdedOut[key] = true
}

// WasCrowdedOut reports whether the result for key is known to have been removed for lack of space.
func (s *Store) WasCrowdedOut(key tasks.ID) bool { return s.delivered.crowdedOut[key] }

// Promise protects an existing result from removal until Redeem is called or promiseTime has
// passed. A full disk can still remove it.
func (s *Store) Promise(key tasks.ID) {
	d := s.delivered.byKey[key]
	d.reusable.promises++
	d.reusable.promisedAt = s.cfg.Clock.Now()
	s.requeueReusable(d)
}

// Redeem records that an existing result was used. It ends one promise, and makes the result the
// last of its class to be evicted.
func (s *Store) Redeem(key tasks.ID) {
	d := s.delivered.byKey[key]
	d.reusable.promises = max(0, d.reusable.promises-1)
	s.requeueReusable(d)
}

func (s *Store) requeueReusable(d *delivery) {
	s.delivered.dequeue(d)
	s.enqueueReusable(d)
}

func (s *Store) enqueueReusable(d *delivery) {
	switch {
	case d.reusable.promises > 0:
		d.class = rules.Promised
	case len(d.files) > 0 || d.reusable.Bytes > rules.MaxListedBytes:
		d.class = rules.Reusable
	default:
		d.class = rules.Listed
	}

	d.bytes = sizeOfReusable(d.reusable.Reusable, d.files)
	s.delivered.enqueue(d)
}

// RemoveReusable removes the result of a key, if there is one.
func (s *Store) RemoveReusable(key tasks.ID) {
	d := s.delivered.byKey[key]
	if d == nil {
		return
	}

	if own := d.reusable.OwnKey; s.NewestKey(own) == key {
		delete(s.delivered.newestKeys, own)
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

// removeReusableOf removes the reusable results that the given runs produced, except for promised
// ones.
func (s *Store) removeReusableOf(runs []tasks.ID) {
	for key, d := range s.delivered.byKey {
		if slices.Contains(runs, d.reusable.Run) && d.class != rules.Promised {
			s.RemoveReusable(key)
		}
	}
}
