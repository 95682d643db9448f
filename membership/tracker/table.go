package tracker

import (
	"container/list"
	"fmt"
	"sync"
	"time"
)

// TTL is how long an announcement is valid. Clients repeat theirs every 3 s, and TTL is 2.5 times
// that.
const TTL = 7500 * time.Millisecond

// Limits on all announced hosts together. A service counts as a host.
const (
	MaxHosts          = 10_000
	MaxTotalDataBytes = 64 << 20
)

// table holds announced hosts until they expire. The zero value is an empty table.
type table struct {
	// mu guards the fields below.
	mu    sync.Mutex
	byKey map[string]*list.Element // by entry.key
	order list.List                // of *entry, by time of the last announcement, oldest first
	data  int                      // total bytes of the hosts' data
}

// entry is an announced host. It is constant once it is in the table.
type entry struct {
	key   string // host:port; for services "service " and the id
	host  Host
	seen  time.Time // the same time as host.LastSeen, but with a monotonic clock reading
	rinfo rinfo     // only for services
	json  []byte    // the encoded host, set by the table
}

func hostEntry(h Host) *entry { return &entry{key: h.HostPort(), host: h} }

// add adds or renews an entry. It reports whether the host is new, and returns an error if the table is full.
func (t *table) add(e *entry) (isNew bool, err error) {
	h := &e.host
	e.seen = time.Now()
	h.LastSeen = e.seen.UTC() // UTC removes the monotonic clock reading
	if e.json, err = encode(h); err != nil {
		return false, fmt.Errorf("encode host: %w", err)
	}

	t.expire(e.seen)

	t.mu.Lock()
	defer t.mu.Unlock()

	// Check the limits as they would be after the change.
	old := t.byKey[e.key]
	data := t.data + len(h.Data)
	if old != nil {
		data -= len(old.Value.(*entry).host.Data)
	}
	switch {
	case old == nil && len(t.byKey) >= MaxHosts:
		return false, fmt.Errorf("the tracker already lists %d hosts, which is its limit; hint: try again later", MaxHosts)
	case data > MaxTotalDataBytes:
		return false, fmt.Errorf("the data of all announced hosts would exceed %d bytes; hint: try again later, or send less data", MaxTotalDataBytes)
	}

	if old != nil {
		t.order.Remove(old)
	}
	if t.byKey == nil {
		t.byKey = make(map[string]*list.Element)
	}
	t.byKey[e.key] = t.order.PushBack(e)
	t.data = data
	return old == nil, nil
}

// live returns the entries that have not expired, the oldest first.
func (t *table) live() []*entry {
	t.expire(time.Now())

	t.mu.Lock()
	defer t.mu.Unlock()

	all := make([]*entry, 0, t.order.Len())
	for el := t.order.Front(); el != nil; el = el.Next() {
		all = append(all, el.Value.(*entry))
	}
	return all
}

// expire removes the entries that are older than TTL.
func (t *table) expire(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for el := t.order.Front(); el != nil && now.Sub(el.Value.(*entry).seen) >= TTL; el = t.order.Front() {
		e := t.order.Remove(el).(*entry)
		delete(t.byKey, e.key)
		t.data -= len(e.host.Data)
	}
}
