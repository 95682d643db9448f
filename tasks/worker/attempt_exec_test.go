package worker

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/wire"
)

// hosting makes each task prepare for a minute, and then admit visits for a minute.
func hosting(host process.Host) func(*Config) {
	run := runFunc(func(ctx context.Context, _ *execution.Attempt) tasks.Outcome {
		time.Sleep(time.Minute)
		shut := process.DoorOf(ctx).Open(host)
		time.Sleep(time.Minute)
		shut()
		return tasks.Outcome{}
	})
	return func(cfg *Config) { cfg.Runners = map[tasks.Kind]Runner{tasks.Command: run, tasks.Function: run} }
}

// startTask returns the id of a running task, and the channel of its end.
func (r *rig) startTask(change ...func(*wire.Offer)) (tasks.ID, <-chan struct{}) {
	l, h := r.link("m")
	offer(l, "m", 1, change...)
	h.take()

	id := key("m", 1).Task
	ended, err := r.w.Ended(id)
	if err != nil {
		r.t.Fatal(err)
	}
	return id, ended
}

func TestExecNeedsARunningProgramAndNoSlot(t *testing.T) {
	fail := func(context.Context, *process.Visit) (process.Exit, error) { return process.Exit{Status: 3}, nil }
	inRig(t, 1, hosting(fail), func(t *testing.T, r *rig) {
		id, ended := r.startTask()
		if _, err := r.w.Exec(t.Context(), id, &process.Visit{}); !errors.Is(err, ErrPreparing) {
			t.Errorf("Exec during the preparation = %v", err)
		}

		time.Sleep(time.Minute - programWait - time.Second)
		if out, err := r.w.Exec(t.Context(), id, &process.Visit{}); out.Exit != 3 {
			t.Errorf("Exec just before the program = %+v, %v", out, err)
		}

		<-ended
		expect(t, r.heard["m"], "result 1")
		if _, err := r.w.Exec(t.Context(), id, &process.Visit{}); !errors.Is(err, ErrNotRunning) {
			t.Errorf("Exec after the end = %v", err)
		}
	})
}

func TestExecRefusesAFunction(t *testing.T) {
	inRig(t, 1, hosting(nil), func(t *testing.T, r *rig) {
		id, ended := r.startTask(func(o *wire.Offer) { o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Function, Name: "f"}) })
		if _, err := r.w.Exec(t.Context(), id, &process.Visit{}); !errors.Is(err, ErrNoProcess) {
			t.Errorf("Exec = %v", err)
		}
		<-ended
	})
}

func TestExecWithASlowReaderDoesNotDelayTheTask(t *testing.T) {
	write := func(_ context.Context, v *process.Visit) (process.Exit, error) {
		for _, part := range []string{"a", "b", "c"} {
			io.WriteString(v.Stdout, part)
		}
		<-v.Kill
		return process.Exit{Stopped: tasks.StopKill}, nil
	}

	inRig(t, 1, hosting(write), func(t *testing.T, r *rig) {
		id, ended := r.startTask()
		time.Sleep(time.Minute)

		output, stdout := io.Pipe()
		go func() {
			defer stdout.Close()
			if out, err := r.w.Exec(t.Context(), id, &process.Visit{Stdout: stdout}); out.Text != process.ErrHostEnded.Error() {
				t.Errorf("Exec = %+v, %v", out, err)
			}
		}()

		<-ended
		if got, _ := io.ReadAll(output); string(got) != "abc" {
			t.Errorf("the output is %q", got)
		}
	})
}

func TestExecPreventsReuse(t *testing.T) {
	idle := func(context.Context, *process.Visit) (process.Exit, error) { return process.Exit{}, nil }
	inRig(t, 1, hosting(idle), func(t *testing.T, r *rig) {
		task := &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, Added: tasks.Added{Notes: taskmeta.Notes{taskmeta.ReuseKey: "key"}}}
		id, ended := r.startTask(func(o *wire.Offer) { o.Spec = wire.AppendTask(nil, task) })

		time.Sleep(time.Minute)
		r.w.Exec(t.Context(), id, &process.Visit{})

		<-ended
		expect(t, r.heard["m"], "result 1 scagent exec was used on it")
	})
}
