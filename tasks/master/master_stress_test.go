package master

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// stressLog has what the tasks of a stress test did. The results of the master are compared with it.
type stressLog struct {
	mu     sync.Mutex
	starts map[string]int // by argv[0]
	ends   map[string]int // tasks that ran to their end
	active int            // running attempts
}

// run runs a task as its argv says: a name, the milliseconds that it takes, the bytes that it writes,
// and how many of its first attempts fail.
func (l *stressLog) run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	name := a.Task.Argv[0]
	l.mu.Lock()
	l.starts[name]++
	nth := l.starts[name]
	l.active++
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		l.active--
		l.mu.Unlock()
	}()
	number := func(i int) int { n, _ := strconv.Atoi(a.Task.Argv[i]); return n }
	a.Stdout.Write(make([]byte, number(2)))
	select {
	case <-ctx.Done():
		return stopped(ctx)
	case <-time.After(time.Duration(number(1)) * time.Millisecond):
	}
	if nth <= number(3) {
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}
	l.mu.Lock()
	l.ends[name]++
	l.mu.Unlock()
	return succeeded()
}

// TestEveryTaskEndsDespiteFaults breaks links, cuts the network, restarts workers and cancels tasks, all
// from a seed. After the last fault, the results must agree with what ran.
func TestEveryTaskEndsDespiteFaults(t *testing.T) {
	t.Parallel()
	seeds := uint64(suite.Size(suite.Amount(1, 2), 50))
	if raced {
		seeds = 1 // the race detector makes each seed many times slower
	}
	for seed := range seeds {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			l := &stressLog{starts: map[string]int{}, ends: map[string]int{}}
			inBubble(t, 3, l.run, func(t *testing.T, b *cluster) {
				b.m.cfg.Logger = log.New(discard{}, "", 0)
				s := &stress{b: b, l: l, r: rand.New(rand.NewPCG(seed, 1))}
				s.injectFaults(t)
				s.check(t)
			})
		})
	}
}

type discard struct{}

func (discard) Write(p []byte) (int, error) { return len(p), nil }

type stress struct {
	b    *cluster
	l    *stressLog
	r    *rand.Rand
	subs []tasks.Submission // of runs
	runs []*Run
}

// injectFaults submits a few hundred tasks over half a minute while it causes faults.
func (s *stress) injectFaults(t *testing.T) {
	b := s.b
	if s.r.IntN(2) == 0 {
		b.net.SetDelay(time.Duration(s.r.IntN(5000)) * time.Microsecond)
	}
	dead := map[string]time.Time{} // when to start them again
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); {
		time.Sleep(time.Duration(s.r.IntN(200)) * time.Millisecond)
		s.submit()
		name := fmt.Sprintf("w%d", 1+s.r.IntN(3))
		ip := "10.0.0." + strings.TrimPrefix(name, "w")
		switch s.r.IntN(14) {
		case 0, 1, 2:
			b.net.Reset(masterHost, ip)
		case 3:
			b.net.Cut(masterHost, ip)
		case 4, 5, 6:
			b.net.HealAll()
		case 7:
			if b.workers[name] != nil {
				b.kill(name)
				dead[name] = time.Now().Add(time.Duration(s.r.IntN(3000)) * time.Millisecond)
				if s.r.IntN(2) == 0 {
					b.m.Remove(nodeID(name))
				}
			}
		case 8, 9:
			s.runs[s.r.IntN(len(s.runs))].Cancel(tasks.StopCancel)
		case 10:
			if w := b.workers[name]; w != nil {
				b.m.Remove(w.id)
				b.m.Update(w.info())
			}
		}
		for name, when := range dead {
			if time.Now().After(when) {
				delete(dead, name)
				b.add(name, s.l.run)
			}
		}
	}
	b.net.HealAll()
	for name := range dead {
		b.add(name, s.l.run)
	}
	for _, w := range b.workers {
		b.m.Update(w.info())
	}
}

// submit submits tasks of all kinds. The tasks of a run share a name, so the numbers in the stressLog are those of
// the run.
func (s *stress) submit() {
	for range 1 + s.r.IntN(4) {
		target := tasks.Any()
		switch s.r.IntN(8) {
		case 0:
			target = tasks.On(fmt.Sprintf("w%d", 1+s.r.IntN(3)))
		case 1:
			target = tasks.All()
		case 2:
			target = tasks.Target{N: 2}
		}
		opt := tasks.DefaultOptions()
		opt.WaitWorkers, opt.Priority = 0, s.r.IntN(3)
		if s.r.IntN(3) == 0 {
			opt.Attempts = 1
		}
		opt.Slots += s.r.IntN(5) / 4
		fails := 0
		if s.r.IntN(6) == 0 {
			opt.Retry, fails = 2, 1+s.r.IntN(3)
		}
		sub := tasks.Submission{Task: tasks.Task{Kind: tasks.Command, Argv: []string{
			fmt.Sprint(len(s.runs)), strconv.Itoa(s.r.IntN(2) * s.r.IntN(1500)), strconv.Itoa(s.r.IntN(2) * s.r.IntN(300<<10)), strconv.Itoa(fails)}},
			Target: target, Options: opt}
		if r, err := s.b.m.Submit(s.b.t.Context(), sub); err == nil { // an error only means that all workers are away
			s.runs, s.subs = append(s.runs, r), append(s.subs, sub)
		}
	}
}

// check waits until all tasks have ended, and compares the results with the stressLog.
func (s *stress) check(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	for i, r := range s.runs {
		sub := &s.subs[i]
		rs, err := r.Wait(ctx)
		if err != nil {
			t.Fatalf("run %d (%+v, attempts %d) has not ended 10 minutes after the last fault: %+v", i, sub.Target, sub.Options.Attempts, r.Tasks())
		}
		s.checkRun(t, i, sub, rs)
	}
	time.Sleep(time.Minute) // superfluous attempts are stopped
	synctest.Wait()
	if s.l.active != 0 {
		t.Errorf("%d attempts still run", s.l.active)
	}
	for name, w := range s.b.workers {
		if l := w.w.Load(); l.Busy != 0 || l.Queued != 0 {
			t.Errorf("worker %s still has %+v", name, l)
		}
	}
	s.checkMaster(t)
}

func (s *stress) checkRun(t *testing.T, i int, sub *tasks.Submission, rs []tasks.Result) {
	s.l.mu.Lock()
	defer s.l.mu.Unlock()
	name := fmt.Sprint(i)
	done, allowed := 0, 0
	for _, res := range rs {
		if res.State == tasks.StateDone {
			done++
			if want := sub.Task.Argv[2]; fmt.Sprint(res.StdoutBytes) != want || len(res.Stdout) != int(res.StdoutBytes) {
				t.Errorf("run %d: wrote %d bytes and %d are kept, want %s", i, res.StdoutBytes, len(res.Stdout), want)
			}
		}
		allowed += 1 + sub.Options.Retry
	}
	if s.l.ends[name] < done {
		t.Errorf("run %d: %d tasks are done, %d ran to their end", i, done, s.l.ends[name])
	}
	if sub.Options.AtMostOnce() && s.l.starts[name] > allowed {
		t.Errorf("run %d: %d tasks of at most one attempt were started %d times: %+v", i, len(rs), s.l.starts[name], rs)
	}
}

// checkMaster checks that the master has no state of open tasks left.
func (s *stress) checkMaster(t *testing.T) {
	m := s.b.m
	m.mu.Lock()
	defer m.mu.Unlock()
	m.checkLeftoversLocked(t)
}

// checkLeftoversLocked checks the state of a master without open tasks.
func (m *Master) checkLeftoversLocked(t interface{ Errorf(string, ...any) }) {
	if m.figures.open() != 0 || !m.sched.Idle() {
		t.Errorf("%d tasks are open, and the scheduler is idle: %t; want none and idle", m.figures.open(), m.sched.Idle())
	}
}
