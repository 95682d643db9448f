package blob

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks/store/budget"
)

func TestStoreWorksAfterItsDirectoryIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newMeteredLink(t)
		s := mustOpen(t, t.TempDir())
		b := noise(1000)

		l.fetch(t, s, "a", b)
		os.RemoveAll(s.dir)
		l.fetch(t, s, "a", b)

		os.RemoveAll(s.dir)
		if entries := s.budget.Entries(); len(entries) > 0 {
			t.Errorf("Entries = %v, want none", entries)
		}
		if _, _, err := s.StageBytes(b); err != nil {
			t.Errorf("StageBytes = %v", err)
		}

		mustPut(t, s, b)
		os.RemoveAll(s.dir)
		mustPut(t, s, b)
		mustHave(t, s, b)
	})
}

func TestFetchRepeatsADownloadThatIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, t.TempDir())
		s.create = func(dir, pattern string) (*os.File, error) {
			s.create = os.CreateTemp
			defer os.RemoveAll(dir)
			return os.CreateTemp(dir, pattern)
		}
		newMeteredLink(t).fetch(t, s, "a", noise(markedBytes))
	})
}

func TestRunKeepsAMovedInputAboveTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := openWithCache(t.TempDir(), 0)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()

		b := noise(markedBytes)
		run := budget.RunID{Master: "a"}
		ctx, attempt := s.budget.Begin(t.Context(), run)
		h := newMeteredLink(t).hold(t, s, "a", b)
		h.KeepForRun(ctx)
		h.SetLabel("model")
		if moved, err := h.MoveTo(filepath.Join(t.TempDir(), "input")); !moved {
			t.Fatalf("MoveTo = false, %v", err)
		}
		h.Close()
		attempt.End()

		synctest.Wait()
		mustHave(t, s, b)
		if e := s.budget.Entries()[0]; !e.InUse || e.Label != "model" {
			t.Errorf("the entry is %+v, want the model, in use", e)
		}

		s.budget.EndRun(run)
		synctest.Wait()
		if s.Has(sum(b)) {
			t.Error("the input has outlasted its run")
		}
	})
}
