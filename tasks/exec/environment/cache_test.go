package environment_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/budget"
)

func TestKeyCoversWhatTheSetupSees(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		attempt := func(line, lock, source, mode, item string) *execution.Attempt {
			a := r.attempt(line)
			a.Task.Setup.Apart = true
			a.Task.Setup.Inputs = []tasks.Input{input("lock", lock)}
			a.Task.Setup.Inputs[0].ModTime = time.Now()
			a.Task.Setup.TaskEnv = []string{"ITEM"}
			a.Task.Inputs = []tasks.Input{input("source", source)}
			a.Task.Env = map[string]string{"MODE": mode, "ITEM": item}
			return a
		}

		r.mustRun(attempt("make", "1", "1", "1", "1"), 1)
		r.mustRun(attempt("make", "1", "2", "1", "2"), 1)
		r.mustRun(attempt("make", "2", "1", "1", "1"), 2)
		r.mustRun(attempt("make", "1", "1", "2", "1"), 3)
		r.mustRun(attempt("make # again", "1", "1", "1", "1"), 4)
	})
}

func TestTreeIsReadOnceAndItsTimesDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		opened := 0
		attempt := func(packed []byte) *execution.Attempt {
			a := r.attempt("make")
			a.Task.Tree = &tasks.Content{Blob: fmt.Sprintf("%x", sha256.Sum256(packed)), Size: int64(len(packed))}
			a.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
				opened++
				return io.NopCloser(bytes.NewReader(packed)), nil
			}
			return a
		}

		first := treeOf(t, "1", time.Unix(1, 0))
		r.mustRun(attempt(first), 1)

		opened = 0
		r.mustRun(attempt(first), 1)
		if opened > 0 {
			t.Errorf("a later task opened the tree %d times, want 0", opened)
		}

		r.mustRun(attempt(treeOf(t, "1", time.Unix(2, 0))), 1)
		r.mustRun(attempt(treeOf(t, "2", time.Unix(1, 0))), 2)
	})
}

func TestRestartKeepsOnlyEntriesWithAMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.mustRun(r.attempt("make"), 1)
		r.restart()
		r.mustRun(r.attempt("make"), 1)

		markers, _ := filepath.Glob(filepath.Join(r.cfg.Root, "*", "ready"))
		os.Remove(markers[0])
		r.restart()
		r.wantDirs(0)
		r.mustRun(r.attempt("make"), 2)
	})
}

func TestEntryRemovedByHandIsBuiltAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.mustRun(r.attempt("make"), 1)
		os.RemoveAll(r.cfg.Root)
		r.mustRun(r.attempt("make"), 2)
	})
}

func TestCopiesSetUpOnceForEachConcurrentTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		for range 3 {
			first := r.start(t.Context(), r.attempt("make"), time.Minute)
			second := r.start(t.Context(), r.attempt("make"), time.Minute)
			<-first
			<-second
		}
		r.wantSetups(2)
	})
}

func TestFailedSetupRunsOnceAndIsNotCached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a, b := r.attempt("fail"), r.attempt("fail")
		for _, done := range []<-chan tasks.Outcome{r.start(t.Context(), a, 0), r.start(t.Context(), b, 0)} {
			out := <-done
			if out.Code != tasks.SetupFailed || out.Fault != tasks.FaultStart || out.Text != "setup failed with exit 3: last" {
				t.Errorf("Run = %v, %v: %s; want a failed setup", out.Code, out.Fault, out.Text)
			}
		}

		if got := fmt.Sprint(a.Stderr, b.Stderr); got != "first\nlast\n " && got != " first\nlast\n" {
			t.Errorf("the attempts have the outputs %q, want that of the setup once", got)
		}
		r.wantSetups(1)
		r.wantDirs(0)

		<-r.start(t.Context(), r.attempt("fail"), 0)
		r.wantSetups(2)
	})
}

func TestSetupThatHangsTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a := r.attempt("hang")
		a.Timeout = time.Minute

		out := <-r.start(t.Context(), a, 0)
		if out.Code != tasks.SetupFailed || out.Text != "setup failed: timed out after 1m0s: last; hint: allow more time with -setup-timeout" {
			t.Errorf("Run = %v: %s; want a setup that timed out", out.Code, out.Text)
		}
		r.wantDirs(0)
	})
}

func TestBuildOutlivesItsFirstAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		ctx, cancel := context.WithCancel(t.Context())
		first := r.start(ctx, r.attempt("make"), 0)
		synctest.Wait()
		second := r.start(t.Context(), r.attempt("make"), 0)
		synctest.Wait()

		cancel()
		if a, b := <-first, <-second; a.Code != tasks.Cancelled || b.Code != tasks.OK {
			t.Errorf("the attempts ended with %v and %v, want Cancelled and OK", a.Code, b.Code)
		}
		r.wantSetups(1)
	})
}

func TestBuildStopsWithItsLastAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		ctx, cancel := context.WithCancel(t.Context())
		done := r.start(ctx, r.attempt("hang"), 0)
		synctest.Wait()

		cancel()
		<-done
		r.wantDirs(0)
	})
}

func withBudget(b *budget.Budget) func(*environment.Config) {
	return func(cfg *environment.Config) { cfg.Budget = b }
}

func TestUnusedEntriesGoAboveTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, withBudget(budget.New(budget.Config{Bytes: 0})))
		r.mustRun(r.attempt("short"), 1)

		long := r.start(t.Context(), r.attempt("long"), time.Hour)
		time.Sleep(10 * time.Minute)
		if s := r.Stats(); s.Entries != 1 || s.InUse != 1 {
			t.Errorf("Stats = %+v, want only the entry in use", s)
		}

		<-long
		time.Sleep(time.Minute)
		synctest.Wait()
		r.wantDirs(0)
	})
}

func TestSetupThatComplainsOfSpaceRunsAgainWithRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(budget.Config{Bytes: 1 << 30})
		r := newRig(t, withBudget(b), func(cfg *environment.Config) {
			setUp := cfg.RunProgram
			cfg.RunProgram = func(ctx context.Context, a *execution.Attempt, s *process.Spec) tasks.Outcome {
				if b.UnusedBytes() == 0 {
					return setUp(ctx, a, s)
				}
				fmt.Fprintln(s.Stderr, "OSError: [Errno 28] No space left on device")
				return tasks.Outcome{Code: tasks.Exit, Exit: 1}
			}
		})

		r.mustRun(r.attempt("a"), 1)
		r.mustRun(r.attempt("b"), 2)
		r.wantDirs(1)
	})
}

func TestLabelOmitsArgumentsAndVariables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for line, want := range map[string]string{"make": "make", "login -p secret": "login …", "TOKEN=secret make": "TOKEN …"} {
			b := budget.New(budget.Config{Bytes: 1 << 30})
			r := newRig(t, withBudget(b))
			r.mustRun(r.attempt(line), 1)

			if got := b.Entries()[0]; got.Label != want || got.Kind != budget.Setup {
				t.Errorf("the entry of %q is %+v, want a setup with the label %q", line, got, want)
			}
		}
	})
}

func TestSourceFillsTheDirectoryOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		fills := 0
		source := environment.Source{Key: "commit", Sub: "repo", Fill: func(_ context.Context, _ *execution.Attempt, d *workdir.Dir) ([]environment.Clone, error) {
			fills++
			os.Mkdir(filepath.Join(d.Path(), "repo"), 0o755)
			return nil, os.WriteFile(filepath.Join(d.Path(), "repo", "cloned"), []byte("1"), 0o644)
		}}

		for range 2 {
			a := r.attempt("make")
			a.Task.Outputs = []string{"cloned"}
			a.Task.PackOutputs = true

			out := r.RunFrom(t.Context(), a, source, func(*workdir.Dir, *process.Spec) tasks.Outcome { return tasks.Outcome{} })
			if got := describe(t, out); got != "cloned=1" || fills != 1 {
				t.Errorf("the outputs are %q after %d fills, want cloned=1 after 1", got, fills)
			}
		}
	})
}

func TestTaskWithImageNeverRunsOnTheHost(t *testing.T) {
	r := newRig(t)
	a := r.attempt("make")
	a.Task.Image = &tasks.Image{Name: "app"}

	if out := <-r.start(t.Context(), a, 0); out.Code != tasks.Refused {
		t.Errorf("Run = %v, want Refused", out.Code)
	}
	r.wantSetups(0)
}
