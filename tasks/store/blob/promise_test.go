package blob

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestTransfersThatFitOnlyAloneTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openWithChunks(t, t.TempDir())
		file := &tasks.Content{Size: s.Disk.FreeBytes() / 10 * 7}

		if _, err := s.Disk.Promise(t.Context(), []*tasks.Content{file, file}, false); !errors.Is(err, ErrFull) {
			t.Errorf("Promise of more than the free space = %v, want ErrFull", err)
		}

		began := time.Now()
		for range 2 {
			done, err := s.Disk.Promise(t.Context(), []*tasks.Content{file}, false)
			if err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(time.Minute, done)
		}
		if waited := time.Since(began); waited != time.Minute {
			t.Errorf("the second promise has waited %v, want the minute of the first", waited)
		}
	})
}
