//go:build integration

package night

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// step is the running time after which a program prints a line and saves its state.
const step = time.Minute

// Files in the work directory of a program.
const (
	inputFile = "input"
	stateFile = "state"
)

// host is one start of an agent on a host in memory. It runs the programs of its tasks.
type host struct {
	*memnet.Host
	world  *world
	number int
	dead   atomic.Bool
}

// program is the process of an attempt.
type program struct {
	task    *task
	host    *host
	attempt uint32
	began   time.Duration
	resumed time.Duration // the progress in its checkpoint

	// world.mu guards the fields below.
	ended     time.Duration // 0 while it runs
	progress  time.Duration
	succeeded bool
	died      bool
}

func (p *program) String() string {
	return fmt.Sprintf("attempt %d of task %s on n%d ran from %v to %v, from the progress %v to %v",
		p.attempt, p.task.name, p.host.number, p.began, p.ended, p.resumed, p.progress)
}

// RunProgram runs the command "work TASK".
func (h *host) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	w := h.world
	p := &program{task: w.tasks[spec.Argv[1]], host: h, attempt: uint32(a.N), began: w.now(), resumed: readState(spec.Dir)}
	w.add(p)

	progress, printed := p.work(ctx, spec)
	succeeded := progress == p.task.length && !h.dead.Load()
	w.end(p, progress, succeeded)

	exit := &process.Exit{StdoutBytes: printed}
	if !succeeded {
		exit.Stopped = process.Reason(ctx)
		return exit.Outcome(ctx)
	}

	input, err := os.ReadFile(filepath.Join(spec.Dir, inputFile))
	if err == nil {
		err = os.WriteFile(filepath.Join(spec.Dir, p.task.resultFile()), p.task.result(input), 0o644)
	}
	if err != nil {
		return process.Failure(ctx, err)
	}
	return exit.Outcome(ctx)
}

// work makes steps until the task is done or the program is stopped. A stopped program saves its state too.
func (p *program) work(ctx context.Context, spec *process.Spec) (progress time.Duration, printed int64) {
	w := p.host.world

	for progress = p.resumed; progress < p.task.length && ctx.Err() == nil; {
		from := w.now()
		select {
		case <-time.After(step - progress%step):
		case <-ctx.Done():
		}

		worked := w.plan.awake(p.host.number, from, w.now())
		progress += worked
		if worked == 0 || p.host.dead.Load() {
			continue
		}

		w.check(writeState(spec.Dir, progress))
		if progress%step == 0 {
			n, _ := fmt.Fprint(spec.Stdout, p.task.line(progress)) // the output of the job shows an error
			printed += int64(n)
		}
	}
	return progress, printed
}

func readState(dir string) time.Duration {
	text, _ := os.ReadFile(filepath.Join(dir, stateFile)) // without it, the task begins
	progress, _ := strconv.ParseInt(string(text), 10, 64)
	return time.Duration(progress)
}

func writeState(dir string, progress time.Duration) error {
	path := filepath.Join(dir, stateFile)
	if err := os.WriteFile(path+".new", fmt.Append(nil, int64(progress)), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// task is the work of one input of a job.
type task struct {
	name   string
	job    *job
	length time.Duration

	programs []*program // in the order of their starts; world.mu guards it
}

func (t *task) line(progress time.Duration) string {
	return fmt.Sprintf("%s has done %v\n", t.name, progress)
}

// output returns what an undisturbed program prints.
func (t *task) output() string {
	var b strings.Builder
	for progress := step; progress <= t.length; progress += step {
		b.WriteString(t.line(progress))
	}
	return b.String()
}

func (t *task) resultFile() string { return t.name + ".out" }

// result returns a file that is too large to travel inside the result of the task.
func (t *task) result(input []byte) []byte {
	return []byte(strings.Repeat(fmt.Sprintf("%s %x\n", t.name, sha256.Sum256(input)), 1000))
}
