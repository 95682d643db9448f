//go:build linux

package local

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
)

// coarseDisk shows the same time for all files, and no change time.
type coarseDisk struct{ Paths }

type coarseInfo struct{ fs.FileInfo }

func (coarseInfo) ModTime() time.Time { return time.Unix(1e9, 0) }
func (coarseInfo) Sys() any           { return &syscall.Stat_t{} }

func (coarseDisk) Lstat(name string) (fs.FileInfo, error) {
	info, err := os.Lstat(name)
	return coarseInfo{info}, err
}

func TestEditIsSeenOnDiskWithCoarseTimes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "result")
	writeFile(t, path, "1")

	var placed Placed
	placed.Add(path, At(coarseDisk{}, path), false)
	l := ledger.InMemory()
	l.RecordNow(ledger.Delivery{Results: placed.Results(coarseDisk{})})

	if At(coarseDisk{}, path).Maker(l) == nil {
		t.Error("the unchanged result is not known")
	}
	if writeFile(t, path, "X"); At(coarseDisk{}, path).Maker(l) != nil {
		t.Error("the edited file counts as a result")
	}
}
