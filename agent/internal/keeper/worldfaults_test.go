package keeper

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/tasks/store/fulldisk"
)

// diskState says which writes fail on a host.
type diskState int32

const (
	diskRoomy   diskState = iota
	diskLow               // the host reports too little space, and writes succeed
	diskNoFiles           // files fail, and the journal uses its free pages
	diskFull              // all writes fail
	diskQuota             // all writes fail, although the host reports much space
)

func (d diskState) String() string {
	return []string{"roomy", "low", "full for files", "full", "over its quota"}[d]
}

func (d diskState) stopsJournal() bool { return d == diskFull || d == diskQuota }

// anyFilled returns a state other than diskRoomy.
func anyFilled(random *rand.Rand) diskState {
	return []diskState{diskLow, diskNoFiles, diskNoFiles, diskFull, diskFull, diskQuota}[random.IntN(6)]
}

// anyRate returns the bytes a second of a narrow link. The padding needs more than an election timeout at these rates.
func anyRate(random *rand.Rand) int { return 128<<10 + random.IntN(64<<10) }

func (h *host) disk() diskState { return diskState(h.filled.Load()) }

// setDisk fills or frees the disk of a host.
func (w *world) setDisk(h *host, d diskState) {
	w.noteCramped(time.Now().Add(2 * statusTimeout)) // the leader learns of free space late
	h.filled.Store(int32(d))
	w.noteCramped(time.Now().Add(time.Hour))

	blobs := filepath.Join(h.dir, "blobs")
	fulldisk.Free(blobs)
	fulldisk.Free(h.dir)
	switch d {
	case diskRoomy:
		h.free.Store(1 << 40)
	case diskLow:
		h.free.Store(minFreeBytes / 2)
	case diskNoFiles:
		h.free.Store(0)
		fulldisk.Fill(blobs)
	case diskFull:
		h.free.Store(0)
		fulldisk.Fill(h.dir)
	case diskQuota:
		h.free.Store(1 << 40)
		fulldisk.Fill(h.dir)
	}
}

// noteCramped sets w.cramped if a majority lacks room.
func (w *world) noteCramped(until time.Time) {
	filled := 0
	for _, h := range w.hosts {
		if h.disk() != diskRoomy {
			filled++
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if 2*filled > len(w.hosts) {
		w.cramped = until
	}
}

// mendAll ends all faults.
func (w *world) mendAll() {
	for _, h := range w.hosts {
		w.setDisk(h, diskRoomy)
		h.mend()
	}
}

// mend ends the faults of the link of a host, and starts it.
func (h *host) mend() {
	h.narrow(0)
	h.cut.Store(false)
	h.delay.Store(0)
	h.copyBytes.Store(0)
	h.start()
}

// faultKinds has the kinds of faults. A repeated kind is more frequent.
var faultKinds = []string{
	"wipe", "wipe", "kill", "cut", "pause", "delay", "copies", "all off", "fill", "fill", "fill two", "narrow", "power cut",
}

// fault begins a fault, mostly of the leader, and usually ends the earlier ones.
func (w *world) fault(random *rand.Rand) {
	h := w.hosts[random.IntN(3)]
	kind := faultKinds[random.IntN(len(faultKinds))]
	d := upTo(random, 6*time.Second)
	aim := random.IntN(3) > 0
	mend := random.IntN(4) > 0

	for _, other := range w.hosts {
		if aim && other.term.Load() != nil {
			h = other
		}
	}
	if mend {
		w.mendAll()
	}
	if kind == "wipe" && w.wiped && w.complete(3) != nil { // a majority does not survive the loss of another disk yet
		kind = "kill"
	}

	w.logf("FAULT %s: %s, mend=%v d=%v", h.Name, kind, mend, d)
	switch kind {
	case "wipe":
		h.kill()
		w.must(os.RemoveAll(h.dir))
		w.wiped = true
	case "kill":
		h.kill()
	case "cut":
		h.cut.Store(true)
	case "pause": // Raft stands still, and the master goes on
		if r := h.replica(); r != nil {
			r.post(func() { sleep(r.ctx, d) })
		}
	case "delay":
		h.delay.Store(int64(d / 2))
	case "copies":
		for _, other := range w.hosts {
			other.compact()
			other.copyBytes.Store(int64(d / time.Millisecond))
		}
	case "all off":
		for _, other := range w.hosts {
			other.kill()
		}
	case "fill":
		w.fill(h, anyFilled(random))
	case "fill two":
		w.fill(h, anyFilled(random))
		w.fill(w.beside(h, random), anyFilled(random))
	case "narrow":
		h.narrow(anyRate(random))
	case "power cut":
		w.powerCut(random, 3)
	}
}

// fill is setDisk that logs.
func (w *world) fill(h *host, d diskState) {
	w.logf("FAULT %s: the disk is %v", h.Name, d)
	w.setDisk(h, d)
}

// beside returns one of the other hosts.
func (w *world) beside(h *host, random *rand.Rand) *host {
	index := int(h.Name[1] - '1')
	return w.hosts[(index+1+random.IntN(2))%3]
}

// powerCut kills all hosts, and starts n of them in any order. The pool forgets which hosts were announced.
func (w *world) powerCut(random *rand.Rand, n int) {
	for _, h := range w.hosts {
		h.kill()
	}
	for _, h := range w.hosts {
		h.announced.Store(false)
	}

	for i, index := range random.Perm(3)[:n] {
		if i > 0 {
			time.Sleep(upTo(random, 2*time.Second))
		}

		h := w.hosts[index]
		w.logf("%s starts", h.Name)
		h.start()
		if i == 0 {
			w.checkAlone(h)
		}
	}
}

// checkAlone checks that a keeper without the others answers as without a majority.
func (w *world) checkAlone(h *host) {
	if h.replica() == nil { // its disk was lost
		return
	}

	k := h.process.Load().Report(w.t.Context())
	if len(k.Keepers) == 0 || k.Majority || k.Problem == "" {
		w.t.Fatalf("%s is alone and reports %+v; want keepers without a majority", h.Name, k)
	}
}
