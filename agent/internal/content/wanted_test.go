package content

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// pinLink carries a master's pin requests to a holder, unless it is down.
type pinLink struct {
	holder   *Store
	isDown   atomic.Bool
	requests atomic.Int64
}

func (l *pinLink) RoundTrip(r *http.Request) (*http.Response, error) {
	l.requests.Add(1)
	if l.isDown.Load() {
		return nil, errors.New("connection reset")
	}

	w := httptest.NewRecorder()
	l.holder.ServePins(w, r)
	return w.Result(), nil
}

// releaseWhileDown pins a temporary file, takes the link down, and releases the file.
func releaseWhileDown(t *testing.T) *pinLink {
	network := memnet.New()
	master := newNode(t, network, 1, fastLink)
	link := &pinLink{holder: newNode(t, network, 2, fastLink)}
	master.Client = &http.Client{Transport: link}
	master.Start()

	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte("data"), 0o600); err != nil {
		t.Fatal(err)
	}
	kept, err := link.holder.KeepTemp(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}

	file := &tasks.Content{Blob: kept.Blob, Size: kept.Size, Holder: link.holder.Node}
	master.Hold(file)
	time.Sleep(2 * blob.FreshTime)
	if !link.holder.HoldsTemp() {
		t.Fatal("the file isn't pinned")
	}

	link.isDown.Store(true)
	master.Release(file)
	return link
}

func TestFileIsUnpinnedAlthoughFirstRequestFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := releaseWhileDown(t)
		time.Sleep(10 * time.Second)
		link.isDown.Store(false)

		time.Sleep(time.Minute)
		if link.holder.HoldsTemp() {
			t.Error("the file is still pinned")
		}
	})
}

func TestMasterStopsAskingOncePinsHaveExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := releaseWhileDown(t)
		time.Sleep(pinTime + time.Minute)
		before := link.requests.Load()

		time.Sleep(pinTime)
		if later := link.requests.Load() - before; later > 0 {
			t.Errorf("the master has sent %d more requests", later)
		}
	})
}
