package ledger

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestOtherCommandsSeeDeliveryOnlyAfterTheSyncOfItsGroup(t *testing.T) {
	useOwnCache(t)
	defer func(real func([]string) error) { SyncFiles = real }(SyncFiles)

	synctest.Test(t, func(t *testing.T) {
		var groups [][]string
		disk := make(chan error)
		SyncFiles = func(paths []string) error {
			groups = append(groups, paths)
			return <-disk
		}

		l := Open()
		record := func(task byte) {
			l.Record(Delivery{Task: tasks.ID{task}, IsWhole: true, Unsynced: []string{fmt.Sprint(task)}})
		}
		wantStored := func(task byte, want bool) {
			t.Helper()
			synctest.Wait()
			if got := Open().Delivered(tasks.ID{task}); got != want || !l.Delivered(tasks.ID{task}) {
				t.Errorf("task %d is stored: %t, want %t", task, got, want)
			}
		}

		record(1)
		record(2)
		time.Sleep(time.Second)
		record(3)
		wantStored(1, false)

		disk <- nil
		wantStored(2, true)

		disk <- errors.New("input/output error")
		record(4)
		if err := l.Sync(); err == nil || fmt.Sprint(groups) != "[[1 2] [3]]" {
			t.Errorf("Sync = %v after the groups %v; want an error after [[1 2] [3]]", err, groups)
		}
		wantStored(3, false)
		wantStored(4, false)
	})
}

func TestPagesExpireAfterTheirLastLine(t *testing.T) {
	cache := useOwnCache(t)
	old := time.Now().Add(-retention - time.Hour)

	pages := map[string]bool{"ledger/2020-01-01/0000": false, "ledger/2020-01-01/0001": true, "received/2020-01-01": false}
	for name, isInUse := range pages {
		if err := AppendLines(filepath.Join(cache, name), "", false); err != nil {
			t.Fatal(err)
		}
		if !isInUse {
			os.Chtimes(filepath.Join(cache, name), old, old)
		}
	}

	if err := Open().RecordNow(Delivery{Task: tasks.ID{1}, IsWhole: true}); err != nil {
		t.Fatal(err)
	}
	for name, want := range pages {
		if _, err := os.Stat(filepath.Join(cache, name)); (err == nil) != want {
			t.Errorf("%s exists: %t, want %t", name, err == nil, want)
		}
	}
}
