package blob

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

// Speeds in bytes a second.
const (
	// ChunkSpeed is roughly how fast two nodes can split a blob into chunks, and the receiver can
	// copy and hash it. Over a faster link, blobs are downloaded whole, unless Kin.OnAnyLink
	// is set.
	ChunkSpeed = 150e6
	// slowSpeed is the link speed below which making a local copy of a blob is negligible compared
	// with downloading it.
	slowSpeed = 30e6
)

const (
	// chunkRoundTrips is how many extra round trips a chunked transfer costs, with a margin.
	chunkRoundTrips = 4
	// minSaving is the least time that chunks must be able to save. Shorter times are mostly noise.
	minSaving = 10 * time.Millisecond
	// measuredBytes is roughly how many bytes of the latest downloads go into a link's speed
	// estimate.
	measuredBytes = 256 << 20

	maxSenders = 16

	// sendersFile is appended to the store's directory path to name the file that lists the slow
	// hosts.
	sendersFile = "-senders.json"
)

// senders remembers the hosts whose links are slower than ChunkSpeed. A nil *senders records
// nothing and reports no slow link.
type senders struct {
	file delayedFile

	// mu guards byHost. It is not held over I/O.
	mu     sync.Mutex
	byHost map[string]*sender
}

// sender is a host on a slow link.
type sender struct {
	Bytes   float64   `json:"bytes"`   // the size of the latest full downloads
	Seconds float64   `json:"seconds"` // the time that those downloads took
	Used    time.Time `json:"used"`

	roundTrip time.Duration // estimated from the requests for outlines
}

// loadSenders reads the slow hosts that an earlier store saved. If the file is missing or invalid,
// it starts empty, and the next blobs are downloaded whole.
func loadSenders(path string) *senders {
	ss := &senders{}
	ss.file = delayedFile{path: path, encode: ss.encode}

	b, _ := os.ReadFile(path)
	if err := json.Unmarshal(b, &ss.byHost); err != nil || ss.byHost == nil {
		ss.byHost = map[string]*sender{}
	}

	maps.DeleteFunc(ss.byHost, func(_ string, h *sender) bool { return h == nil || h.Bytes <= 0 })
	return ss
}

// timeFor returns the expected time of a whole download.
func (h *sender) timeFor(size int64) time.Duration {
	return seconds(float64(size) * h.Seconds / h.Bytes)
}

func seconds(s float64) time.Duration { return time.Duration(min(s, 1e9) * float64(time.Second)) }

// saving returns how much time chunks can save at best.
func (h *sender) saving(size int64) time.Duration {
	return h.timeFor(size) - seconds(float64(size)/ChunkSpeed) - chunkRoundTrips*h.roundTrip
}

// measure records the time that size bytes from a host took.
func (ss *senders) measure(host string, size int64, took time.Duration) {
	if ss == nil || size < chunk.MinBytes {
		return
	}

	ss.mu.Lock()
	defer ss.mu.Unlock()

	h := ss.byHost[host]
	if h == nil {
		h = &sender{}
	}

	weight := min(1, max(measuredBytes-float64(size), 0)/max(h.Bytes, 1))
	h.Used = time.Now()
	h.Bytes = weight*h.Bytes + float64(size)
	h.Seconds = weight*h.Seconds + took.Seconds()
	h.roundTrip -= h.roundTrip / 4 // decay, or an estimate that is too high would prevent new measurements

	isFast := h.Seconds < h.Bytes/ChunkSpeed+minSaving.Seconds()
	if isFast && ss.byHost[host] == nil {
		return
	}

	ss.byHost[host] = h
	if len(ss.byHost) > maxSenders {
		byUse := func(a, b string) int { return ss.byHost[a].Used.Compare(ss.byHost[b].Used) }
		delete(ss.byHost, slices.MinFunc(slices.Collect(maps.Keys(ss.byHost)), byUse))
	}
	ss.file.changed()
}

// noteRoundTrip records the time of a small request to a host.
func (ss *senders) noteRoundTrip(host string, took time.Duration) {
	if ss == nil {
		return
	}

	ss.mu.Lock()
	defer ss.mu.Unlock()

	h := ss.byHost[host]
	if h == nil {
		return
	}
	if h.roundTrip > 0 { // limit the effect of a single late response
		took = min(took, 2*h.roundTrip)
	}
	h.roundTrip = took
}

// ask calls question with the host's record under the lock, and returns the result. It returns
// false if the host's link isn't known to be slow.
func (ss *senders) ask(host string, question func(*sender) bool) bool {
	if ss == nil {
		return false
	}

	ss.mu.Lock()
	defer ss.mu.Unlock()
	h := ss.byHost[host]
	return h != nil && question(h)
}

// has reports whether the link to a host is slower than ChunkSpeed.
func (ss *senders) has(host string) bool { return ss.ask(host, func(*sender) bool { return true }) }

// isSlow reports whether the link to a host is slower than slowSpeed.
func (ss *senders) isSlow(host string) bool {
	return ss.ask(host, func(h *sender) bool { return h.Bytes < h.Seconds*slowSpeed })
}

// chunksPay reports whether chunks can be faster than a whole download of size bytes from a host.
func (ss *senders) chunksPay(host string, size int64) bool {
	return size >= chunk.MinBytes && ss.ask(host, func(h *sender) bool { return h.saving(size) >= minSaving })
}

func (ss *senders) encode() ([]byte, error) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return json.Marshal(ss.byHost)
}

// close writes the last changes.
func (ss *senders) close() {
	if ss != nil {
		ss.file.close()
	}
}
