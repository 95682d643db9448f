package kept

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/budget"
)

const budgetBytes = 250 << 10

var failure = tasks.Outcome{Code: tasks.Exit, Exit: 1}

type rig struct {
	*Store
	t       *testing.T
	removed map[byte]int // by task
}

func withStore(t *testing.T, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{Store: NewStore(budget.New(budget.Config{Bytes: budgetBytes})), t: t, removed: map[byte]int{}}
		defer r.Close()
		test(t, r)
	})
}

// end runs an attempt that leaves a file of some bytes, and asks to keep it for an hour.
func (r *rig) end(task, run byte, bytes int, out tasks.Outcome) tasks.Cause {
	a := &execution.Attempt{Task: &tasks.Task{Added: tasks.Added{KeepFailed: time.Hour}}}
	file := filepath.Join(r.t.TempDir(), "file")
	if err := os.WriteFile(file, make([]byte, bytes), 0o600); err != nil {
		r.t.Fatal(err)
	}

	return r.Run(r.t.Context(), tasks.ID{task}, tasks.ID{run}, a.Task, func(ctx context.Context) tasks.Outcome {
		remains := Of(ctx, a)
		remains.SetSpec(&process.Spec{})
		remains.Count(file)
		remains.CleanUp(func() { r.removed[task]++ })
		return out
	}).Cause.OrZero()
}

func (r *rig) wantRemoved(task byte, want int) {
	r.t.Helper()
	synctest.Wait()
	if got := r.removed[task]; got != want {
		r.t.Errorf("%d directories of task %d were removed, want %d", got, task, want)
	}
}

func TestDirectoryIsRemovedAtOnce(t *testing.T) {
	for name, c := range map[string]struct {
		out   tasks.Outcome
		bytes int
		want  tasks.NotKept
	}{
		"success":   {},
		"cancelled": {out: tasks.Outcome{Code: tasks.Cancelled}},
		"too large": {out: failure, bytes: 2 * budgetBytes, want: tasks.NotKeptTooLarge},
		"full disk": {out: tasks.Outcome{Code: tasks.Exit, Cause: &tasks.Cause{Code: tasks.CauseDiskFull}}, want: tasks.NotKeptDiskFull},
	} {
		t.Run(name, func(t *testing.T) {
			withStore(t, func(t *testing.T, r *rig) {
				if got := r.end(1, 1, c.bytes, c.out); got.NotKept != c.want || got.KeptSeconds != 0 {
					t.Errorf("the cause is %+v, want the reason %q", got, c.want)
				}
				r.wantRemoved(1, 1)
			})
		})
	}
}

func TestVisitorDelaysRemoval(t *testing.T) {
	withStore(t, func(t *testing.T, r *rig) {
		r.end(1, 1, 1, failure)
		_, leave := r.Enter(tasks.ID{1})

		time.Sleep(2 * time.Hour)
		r.budget.Clear()
		r.wantRemoved(1, 0)

		leave()
		r.wantRemoved(1, 1)
	})
}

func TestOldestDirectoryGivesWayToBudget(t *testing.T) {
	withStore(t, func(t *testing.T, r *rig) {
		for task := range byte(3) {
			r.end(task, 1, 100<<10, failure)
		}
		r.wantRemoved(0, 1)
		r.wantRemoved(1, 0)
	})
}

func TestNumberOfDirectoriesIsLimited(t *testing.T) {
	withStore(t, func(t *testing.T, r *rig) {
		for task := range byte(maxDirs + 1) {
			r.end(task, task/maxOfRun, 0, failure)
		}
		r.wantRemoved(0, 1)
		r.wantRemoved(1, 0)

		if got := r.end(255, 1, 0, failure); got.NotKept != tasks.NotKeptTooMany {
			t.Errorf("the cause of a further task of a run is %+v, want too_many", got)
		}
		r.wantRemoved(255, 1)
	})
}

func TestNextAttemptReplacesDirectory(t *testing.T) {
	withStore(t, func(t *testing.T, r *rig) {
		r.end(1, 1, 0, failure)
		r.end(1, 1, 0, failure)
		r.wantRemoved(1, 1)

		r.Close()
		r.wantRemoved(1, 2)
	})
}
