//go:build integration && unix

package scenarios

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// volatileDisk knows which contents of a project would outlast a power cut. Names and the user's cache always do.
type volatileDisk struct {
	p *projectPool

	mu        sync.Mutex
	durable   map[uint64][]byte // by inode
	syncsLeft int               // before the power fails; negative: it does not
	syncs     int
	paths     []string // of all syncs
}

func (p *projectPool) withVolatileDisk() *volatileDisk {
	d := &volatileDisk{p: p, durable: map[uint64][]byte{}, syncsLeft: -1}

	files, listed := ledger.SyncFiles, ledger.SyncListed
	p.t.Cleanup(func() { ledger.SyncFiles, ledger.SyncListed = files, listed })
	ledger.SyncFiles = func(paths []string) error { return d.sync(fsutil.WithParents(paths, "")) }
	ledger.SyncListed = d.sync
	return d
}

func (d *volatileDisk) sync(paths []string) error {
	d.mu.Lock()
	defer d.mu.Unlock()

	if len(paths) == 0 {
		return nil
	}
	if d.syncsLeft == 0 {
		return errors.New("the power is off")
	}
	d.syncsLeft--
	d.syncs++
	d.paths = append(d.paths, paths...)

	for _, path := range paths {
		d.store(path)
	}
	return nil
}

func (d *volatileDisk) store(path string) {
	if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() {
		d.durable[info.Sys().(*syscall.Stat_t).Ino], _ = os.ReadFile(path)
	}
}

// eachFile calls do for the regular files of the project.
func (d *volatileDisk) eachFile(do func(path string, info fs.FileInfo)) {
	filepath.Walk(d.p.top, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			do(path, info)
		}
		return nil
	})
}

// settle makes all present contents durable.
func (d *volatileDisk) settle() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.eachFile(func(path string, _ fs.FileInfo) { d.store(path) })
}

// failAfter lets only a number of further syncs succeed.
func (d *volatileDisk) failAfter(syncs int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.syncsLeft = syncs
}

// cutPower drops the contents that were not synced, and turns the power on again. The record of a pending delivery
// stays, which is the harder case.
func (d *volatileDisk) cutPower() {
	time.Sleep(time.Second) // a killed command leaves its delayed sync, which must meet the failed disk
	synctest.Wait()
	d.failAfter(-1)

	d.eachFile(func(path string, info fs.FileInfo) {
		durable := d.durable[info.Sys().(*syscall.Stat_t).Ino]
		now, _ := os.ReadFile(path)
		if bytes.Equal(now, durable) || info.Name() == "record" {
			return
		}

		if !bytes.HasPrefix(now, durable) { // the inode is in use again
			durable = nil
		}
		d.p.must(errors.Join(os.Truncate(path, int64(len(durable))), os.Chtimes(path, info.ModTime(), info.ModTime())))
	})
}

func TestFetchRepairsResultsAfterPowerCut(t *testing.T) {
	for _, flags := range []string{"-project", "-out a -out b"} {
		for _, steps := range []int{0, 1, 2, 3, 100} {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				disk := p.withVolatileDisk()
				p.runDetached(flags, "write,a,1 large,b,2")
				want := "a=1 b=" + sumOfLarge("2")

				disk.failAfter(0)
				p.runUntilStep(steps, "attach last")
				disk.cutPower()

				p.run(0, "fetch last")
				disk.cutPower()
				p.wantFiles(want)
			})
		}
	}
}

func sumOfLarge(value string) string {
	dir, _ := os.MkdirTemp("", "large")
	defer os.RemoveAll(dir)

	applyStep(dir, "large,f,"+value)
	return strings.TrimPrefix(filesBelow(dir), "f=")
}

func TestFailedSyncFailsTheCommandAndKeepsTheFiles(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		disk := p.withVolatileDisk()

		disk.failAfter(0)
		p.says(125, "submit -out b edit large,b,2", "can't flush the results to disk")
		disk.cutPower()

		p.run(0, "fetch last") // a receipt would have removed the file
		p.wantFiles("b=" + sumOfLarge("2"))
	})
}

func TestNewFilesBesideChangedOneShareTheirSyncs(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		disk := p.withVolatileDisk()
		p.edit("write,old,1")
		disk.settle()

		p.run(0, "submit -project edit append,old,2 write,a,3 write,b,4 write,d/c,5")
		disk.cutPower()

		p.wantFiles("a=3 b=4 d/c=5 old=12")
		if disk.syncs > 3 {
			t.Errorf("the delivery has needed %d groups of syncs, want at most 3", disk.syncs)
		}
	})
}

func TestTaskThatReplacesOneFileWaitsForOneSync(t *testing.T) {
	for _, name := range []string{"a", "d/a"} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			disk := p.withVolatileDisk()
			p.edit("write," + name + ",1")
			disk.settle()

			p.run(0, "submit -project edit write,%s,2", name)
			disk.cutPower()

			p.wantFiles(name + "=2")
			if disk.syncs != 2 {
				t.Errorf("replacing %s took %d groups of syncs, want one for its contents and a shared one for its name", name, disk.syncs)
			}
		})
	}
}

func TestPowerCutLeavesWholeVersionOfOneReplacedFile(t *testing.T) {
	for syncs, want := range []string{"a=1", "a=2"} {
		for _, steps := range []int{0, 1, 100} {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				disk := p.withVolatileDisk()
				p.edit("write,a,1")
				disk.settle()
				p.runDetached("-project", "write,a,2")

				disk.failAfter(syncs)
				p.runUntilStep(steps, "attach last")
				disk.cutPower()
				if got, _ := os.ReadFile("a"); "a="+string(got) != want {
					t.Errorf("after %d syncs and a power cut, a=%s, want %s", syncs, got, want)
				}

				p.run(0, "fetch last")
				disk.cutPower()
				if got, _ := os.ReadFile("a"); string(got) != "2" {
					t.Errorf("after fetch, a=%s, want a=2", got)
				}
			})
		}
	}
}

func TestSyncsStopAtTheTopOfTheProject(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		disk := p.withVolatileDisk()
		p.run(0, "submit -project edit write,d/a,1")
		p.run(0, "submit -project edit write,d/a,22")
		disk.cutPower()

		p.wantFiles("d/a=22")
		for _, path := range disk.paths {
			if !strings.HasPrefix(path, p.top) {
				t.Errorf("%s was synced, want only paths in %s", path, p.top)
			}
		}
	})
}
