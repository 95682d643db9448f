package blob

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks/store/budget"
)

func TestTempBlobIsLentToOneTaskOnAFullDisk(t *testing.T) {
	for written, want := range map[string]error{"part": nil, "edit": ErrNotFound} {
		synctest.Test(t, func(t *testing.T) {
			s, hash := storeWithTemp(t)
			s.freeBytes = func(string) int64 { return 0 }
			ctx, attempt := s.budget.Begin(t.Context(), budget.RunID{})
			h, err := s.Temp.Use(ctx, hash)
			if err != nil {
				t.Fatal(err)
			}

			path := filepath.Join(t.TempDir(), "input")
			if moved, err := h.MoveTo(path); !moved {
				t.Fatalf("MoveTo = false, %v", err)
			}
			h.Close()
			if _, err := s.Temp.Use(t.Context(), hash); !errors.Is(err, ErrFull) {
				t.Errorf("a second task gets %v, want ErrFull", err)
			}

			os.WriteFile(path, []byte(written), 0o600)
			os.Remove(path)
			attempt.MakeRoom()
			attempt.End()

			if h, err = s.Temp.Use(t.Context(), hash); err == nil {
				err = h.Verify()
				h.Close()
			}
			if !errors.Is(err, want) {
				t.Errorf("after a task wrote %q, the next one gets %v, want %v", written, err, want)
			}
		})
	}
}
