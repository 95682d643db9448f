package content

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/holdings"
)

// heldFile is a content of a master.
type heldFile struct {
	tasks.Content
	master *Store
	data   []byte
}

// newHeldFile stores a file, with hints that may be wrong.
func newHeldFile(t *testing.T, master *Store, size int, holders ...string) *heldFile {
	f := &heldFile{master: master, data: make([]byte, size)}
	rand.NewChaCha8([32]byte{byte(size)}).Read(f.data)

	var err error
	f.Blob, f.Size, err = master.Blobs.Put(t.Context(), bytes.NewReader(f.data), int64(size), blob.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}

	for _, node := range holders {
		master.Hints.Note(holdings.KeyOf(f.Blob), node)
	}
	return f
}

// cacheAsResult gives a worker a result with some data, under the hash of f.
func (f *heldFile) cacheAsResult(t *testing.T, worker *Store, data []byte) {
	staged, err := worker.KeepValue(data)
	if err != nil {
		t.Fatal(err)
	}
	worker.Blobs.Cache.AddResult(staged.Blob, f.Blob, "master")
	worker.Release(&staged)
}

// wantFetched checks that a worker gets the right data in time.
func (f *heldFile) wantFetched(t *testing.T, worker *Store, limit time.Duration) {
	t.Helper()
	began := time.Now()
	r, err := worker.Fetch(t.Context(), f.master.Node, &f.Content, blob.Kin{})
	if err != nil {
		t.Errorf("Fetch = %v", err)
		return
	}
	defer r.Close()

	if got, _ := io.ReadAll(r); !bytes.Equal(got, f.data) {
		t.Error("Fetch returns wrong data")
	}
	if took := time.Since(began); took > limit {
		t.Errorf("Fetch took %v, want at most %v", took, limit)
	}
}

// forBothSizes runs a test for a blob without marks, and for one with marks.
func forBothSizes(t *testing.T, test func(t *testing.T, network *memnet.Network, size int)) {
	for _, size := range []int{1 << 20, 5 << 20} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, memnet.New(), size) })
		})
	}
}

func TestMakerOfAResultSuppliesItAfterTwoWrongHints(t *testing.T) {
	forBothSizes(t, func(t *testing.T, network *memnet.Network, size int) {
		maker := newNode(t, network, 1, fastLink)
		empty := newNode(t, network, 2, fastLink)
		alsoEmpty := newNode(t, network, 3, fastLink)
		f := newHeldFile(t, newNode(t, network, 100, slowLink), size, maker.Node, empty.Node, alsoEmpty.Node)
		f.cacheAsResult(t, maker, f.data)

		f.wantFetched(t, newNode(t, network, 4, fastLink), 2*timeOfOne(size))
		f.wantFetched(t, maker, 0)
	})
}

func TestResultUnderAWrongHashReachesNoTask(t *testing.T) {
	forBothSizes(t, func(t *testing.T, network *memnet.Network, size int) {
		maker := newNode(t, network, 1, fastLink)
		f := newHeldFile(t, newNode(t, network, 100, fastLink), size, maker.Node)
		f.cacheAsResult(t, maker, make([]byte, size))

		f.wantFetched(t, newNode(t, network, 2, fastLink), 3*timeOfOne(size))
		f.wantFetched(t, maker, 3*timeOfOne(size))
	})
}

func TestFormerHoldersDoNotWaitForEachOther(t *testing.T) {
	forBothSizes(t, func(t *testing.T, network *memnet.Network, size int) {
		a := newNode(t, network, 1, fastLink)
		b := newNode(t, network, 2, fastLink)
		f := newHeldFile(t, newNode(t, network, 100, fastLink), size, a.Node, b.Node)

		var wg sync.WaitGroup
		wg.Go(func() { f.wantFetched(t, a, 3*timeOfOne(size)) })
		wg.Go(func() { f.wantFetched(t, b, 3*timeOfOne(size)) })
		wg.Wait()
	})
}

func TestSilentHolderDelaysOnlyOneDownload(t *testing.T) {
	forBothSizes(t, func(t *testing.T, network *memnet.Network, size int) {
		const frozen = "10.0.0.9"
		listener, packets, err := network.Host(frozen).Listen(t.Context(), frozen+":80")
		if err != nil {
			t.Fatal(err)
		}
		defer packets.Close()
		defer listener.Close()

		master := newNode(t, network, 100, fastLink)
		worker := newNode(t, network, 1, fastLink)
		newHeldFile(t, master, size, frozen).wantFetched(t, worker, holderTimeout+2*timeOfOne(size))
		newHeldFile(t, master, size+1, frozen).wantFetched(t, worker, 2*timeOfOne(size))
	})
}
