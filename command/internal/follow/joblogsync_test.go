package follow

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
)

// slowDisk has results whose syncs end when the test says so.
type slowDisk struct {
	hasFiles bool
	syncs    chan error
}

func (d *slowDisk) Sync() error    { return <-d.syncs }
func (d *slowDisk) IsSynced() bool { return !d.hasFiles }

func TestRowsFollowTheSyncOfTheirGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, err := os.Create(filepath.Join(t.TempDir(), "log"))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()

		disk := &slowDisk{syncs: make(chan error)}
		l := NewJoblog(file)
		l.SyncResults(nil, disk)

		wantRows := func(want string) {
			t.Helper()
			synctest.Wait()
			if got, _ := os.ReadFile(file.Name()); string(got) != want {
				t.Errorf("the joblog has %q, want %q", got, want)
			}
		}

		l.WriteString("no files\n")
		l.Flush()
		for _, name := range []string{"a", "b", "c"} {
			disk.hasFiles = true
			l.WriteString(name + "\n")
			l.Flush()
			wantRows("no files\n")
		}

		disk.syncs <- nil
		disk.syncs <- errors.New("input/output error")
		wantRows("no files\na\n")
		if err := l.Wait(); err == nil {
			t.Error("Wait reports no error after a failed sync")
		}
	})
}
