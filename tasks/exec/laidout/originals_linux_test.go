package laidout

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/budget"
)

func TestLaterCopiesAreClonedFromAnUntouchedFile(t *testing.T) {
	content := strings.Repeat("x", minCloneBytes)
	defer func(clone func(to, from *os.File) error) { cloneFile = clone }(cloneFile)

	for name, c := range map[string]struct {
		clone  func(to, from *os.File) error
		writes int
	}{
		"supported":   {func(to, from *os.File) error { _, err := io.Copy(to, from); return err }, 1},
		"unsupported": {func(_, _ *os.File) error { return unix.EOPNOTSUPP }, 3},
	} {
		t.Run(name, func(t *testing.T) {
			cloneFile = c.clone
			top := t.TempDir()
			b := budget.New(budget.Config{Dir: top, Bytes: 1 << 30})
			defer b.Close()

			cache := newTestCache(Config{Dir: filepath.Join(top, "idle"), Budget: b})
			ctx, use := b.Begin(t.Context(), budget.RunID{})

			writes := 0
			for range 3 {
				plan := NewPlan(nil)
				must(t, plan.Add(&Entry{Name: "data", Mode: 0o600, Bytes: minCloneBytes, Content: 7}))
				pass, err := cache.Admit(ctx, Request{Plan: plan, Need: Need{Attempt: &execution.Attempt{Task: &tasks.Task{}, Slots: 1}}})
				must(t, err)

				f, err := os.CreateTemp(top, "copy")
				must(t, err)
				defer f.Close()

				must(t, pass.Write(f, "data", func() error {
					writes++
					_, err := f.WriteString(content)
					return err
				}))
				if got, _ := os.ReadFile(f.Name()); string(got) != content {
					t.Fatalf("a copy has %.20q", got)
				}

				_, err = f.WriteAt([]byte("changed by its task"), 0)
				must(t, err)
			}

			use.End()
			if left, _ := filepath.Glob(filepath.Join(top, "idle", "*")); writes != c.writes || len(left) > 0 {
				t.Errorf("the content was written %d times, and %q is left; want %d times, and nothing", writes, left, c.writes)
			}
		})
	}
}
