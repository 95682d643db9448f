package blob

import (
	"bytes"
	"io"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

func TestDiskWritesABlobWhileItArrives(t *testing.T) {
	for name, c := range map[string]struct {
		expectsSync bool
		want        []int64
	}{
		"a sync is expected":  {true, []int64{0, fsutil.WritebackBytes}},
		"no sync is expected": {false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := mustOpen(t, t.TempDir())
				if c.expectsSync {
					s.expectsSync = true
				}

				var started []int64
				diskIsFree := make(chan struct{})
				s.startWriting = func(_ *os.File, at, _ int64) {
					<-diskIsFree
					started = append(started, at)
				}

				r, w := io.Pipe()
				done := make(chan error)
				go func() {
					_, _, err := s.Put(t.Context(), r, 1<<30, PutOptions{})
					done <- err
				}()

				// The data is accepted although the disk is busy.
				w.Write(bytes.Repeat([]byte{1}, 2*fsutil.WritebackBytes+1))
				synctest.Wait()
				close(diskIsFree)
				synctest.Wait()
				if !slices.Equal(started, c.want) {
					t.Errorf("before the end of the blob, the disk got the ranges at %v, want %v", started, c.want)
				}

				w.Close()
				if err := <-done; err != nil {
					t.Errorf("Put = %v", err)
				}
			})
		})
	}
}
