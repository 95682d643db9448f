package follow

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/files/delivery"
)

func TestRowsFollowTheSyncOfTheirGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, err := os.Create(filepath.Join(t.TempDir(), "log"))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()

		var files delivery.ResultWriter
		l := NewJoblog(file)
		l.SyncResults(nil, &files)

		var groups [][]string
		disk := make(chan error)
		l.syncer.syncPaths = func(paths []string) error {
			groups = append(groups, paths)
			return <-disk
		}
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
			files.NeedsSync(name)
			l.WriteString(name + "\n")
			l.Flush()
			wantRows("no files\n")
		}

		disk <- nil
		disk <- errors.New("input/output error")
		wantRows("no files\na\n")
		if err := l.Wait(); err == nil || fmt.Sprint(groups) != "[[a] [b c]]" {
			t.Errorf("Wait = %v after the syncs %v; want an error after [[a] [b c]]", err, groups)
		}
	})
}
