//go:build integration

package agent_test

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// pipeWorld runs a pipeline of three steps under faults. The files between the steps are temporary.
type pipeWorld struct {
	*pipePool
	random *rand.Rand
	dead   bool // a worker is gone for good
	losses int  // faults that may have destroyed files
}

// livePipeWorld draws a world from a seed, runs it, and checks it.
func livePipeWorld(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	shape := drawPipeShape(random)
	t.Logf("%+v", shape)

	w := &pipeWorld{pipePool: newPipePool(t, shape), random: random}
	w.Delay(time.Duration(1+random.IntN(20)) * time.Millisecond)
	for i := w.masters + 1; i <= w.Len(); i++ {
		w.Net.SetRate(w.Host(i), 4*pipeFileBytes)
	}

	// A step is submitted at once, or after the end of the one before and a fault.
	var last *pipeStep
	for _, name := range []string{"a", "b", "c"} {
		repair := func() {}
		if last != nil && random.IntN(2) == 0 {
			if w.failsForVersions(last) {
				return
			}
			w.finish(last)
			w.awaitEviction()
			repair = w.strikeHolder(last)
		}
		last = w.submit(w.drawStep(name, last))
		repair()
	}

	for range 2 {
		w.sleepUpTo(5 * time.Second)
		w.strike(last.from)
	}

	if w.failsForVersions(last) {
		return
	}
	w.finish(last)
	w.check(last)
}

// failsForVersions waits for a step, and reports whether it or an earlier one has refused to mix two versions of a file.
func (w *pipeWorld) failsForVersions(last *pipeStep) bool {
	for s := last; s != nil && !w.sameBytes; s = s.from {
		job, _ := w.wait(s) // the caller reports other failures

		results := job.Tasks
		if job.Retries != nil {
			for _, id := range *job.Retries {
				round, err := w.jobsOf(s).Get(w.t.Context(), id)
				w.must(err)
				results = append(results, round.Tasks...)
			}
		}

		for _, t := range results {
			if t.Cause.Is(tasks.CauseTempChanged) {
				return true
			}
		}
	}
	return false
}

func drawPipeShape(random *rand.Rand) pipeShape {
	shape := pipeShape{masters: 1 + random.IntN(3), workers: 2 + random.IntN(2), sameBytes: random.IntN(3) == 0}
	shape.keepers = shape.masters == 3
	if random.IntN(2) == 0 {
		shape.cacheBytes = 1 + random.Int64N(3*pipeFileBytes)
	}
	return shape
}

func (w *pipeWorld) drawStep(name string, from *pipeStep) *pipeStep {
	s := &pipeStep{
		name:    name,
		from:    from,
		returns: name == "c",
		width:   1 + w.random.IntN(4),
		master:  1 + w.random.IntN(w.masters),
		lasts:   time.Duration(w.random.IntN(3000)) * time.Millisecond,
		options: tasks.Options{Attempts: 20},
	}
	w.note("step %s has %d tasks of %v at n%d", name, s.width, s.lasts, s.master)
	return s
}

func (w *pipeWorld) note(format string, args ...any) {
	w.t.Logf(time.Now().Format("15:04:05.000 ")+format, args...)
}

func (w *pipeWorld) sleepUpTo(d time.Duration) {
	time.Sleep(time.Duration(w.random.Int64N(int64(d))))
}

// awaitEviction lets small caches remove the files that no job waits for.
func (w *pipeWorld) awaitEviction() {
	if w.cacheBytes != 0 {
		time.Sleep(blob.FreshTime + time.Second)
	}
}

// strike causes a fault of the owner of jobs or of a holder, and returns after its repair.
func (w *pipeWorld) strike(s *pipeStep) {
	if w.random.IntN(3) > 0 {
		repair := w.strikeHolder(s)
		repair()
		return
	}

	owner := w.owner()
	w.note("the owner n%d restarts", owner)
	w.Kill(owner)
	w.sleepUpTo(10 * time.Second)
	w.Restart(w.t, owner)
}

// strikeHolder causes a fault of a worker. The result waits for a while and repairs it, if it is of a kind that passes.
func (w *pipeWorld) strikeHolder(s *pipeStep) (repair func()) {
	synctest.Wait()
	i := w.holderOf(s)
	later := func(do func()) func() {
		return func() {
			w.sleepUpTo(15 * time.Second)
			do()
		}
	}

	switch kind := w.random.IntN(6); {
	case kind == 0:
		w.note("n%d is silent", i)
		return later(w.silence(i))
	case kind == 1:
		w.note("n%d restarts", i)
		w.Kill(i)
		return later(func() { w.Restart(w.t, i) })
	case kind == 2:
		w.note("the files of n%d are damaged", i)
		w.damageBlobs(i)
	case kind == 3 || w.dead:
		w.note("the files of n%d are deleted", i)
		w.deleteBlobs(i)
	default:
		w.note("n%d is switched off", i)
		w.Net.Host(w.Host(i)).Vanish()
		w.Kill(i)
		w.dead = true
	}

	w.losses++
	return func() {}
}

// holderOf returns a running worker, if possible one that has made a file of a step or of an earlier one.
func (w *pipeWorld) holderOf(s *pipeStep) int {
	for ; s != nil; s = s.from {
		for _, file := range s.files() {
			if len(w.runsOf(file)) > 0 && w.Agent(w.lastRun(file).worker) != nil {
				return w.lastRun(file).worker
			}
		}
	}

	if w.Agent(w.Len()) == nil {
		return w.Len() - 1
	}
	return w.Len()
}

// check fetches the files of the last step. It also checks that no step was repeated without a loss.
func (w *pipeWorld) check(last *pipeStep) {
	paths, err := w.jobsOf(last).Fetch(w.t.Context(), last.id, w.t.TempDir())
	if err != nil || len(paths) != last.width {
		w.t.Errorf("Fetch = %v, %v; want %d files", paths, err, last.width)
	}
	for _, path := range paths {
		w.versionOf(path)
	}

	for s := last.from; s != nil; s = s.from {
		job, err := w.wait(s)
		w.must(err)
		if job.Retries == nil {
			continue
		}

		w.note("step %s has %d rounds", s.name, len(*job.Retries))
		if w.losses == 0 && w.cacheBytes == 0 {
			w.t.Errorf("step %s was repeated, and no file was lost", s.name)
		}
	}
}
