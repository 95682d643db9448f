//go:build integration

package agent_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/test/check/histories"
)

// simStep is a part of the life of a task on a worker.
type simStep string

const (
	inputMoves   simStep = "input on its way"
	inputWaits   simStep = "input prefetched"
	setupRuns    simStep = "setting up"
	programRuns  simStep = "running"
	resultWaits  simStep = "result waiting"
	resultMoves  simStep = "result on its way"
	resultStored simStep = "before the ack"
)

var (
	simFileSteps = []simStep{inputMoves, inputWaits, programRuns, resultWaits, resultMoves, resultStored}
	simSteps     = append([]simStep{setupRuns}, simFileSteps...)
)

// simRepair ends a fault.
type simRepair struct {
	at time.Time
	do func()
}

// simBlobs is the directory of a blob store. Package blob describes the names of its files.
type simBlobs []fs.DirEntry

func (w *simWorld) blobs(i int) simBlobs {
	files, err := os.ReadDir(filepath.Join(w.stateDir(i), "blobs"))
	w.must(err)
	return files
}

func (b simBlobs) has(prefix string) bool {
	return slices.ContainsFunc(b, func(f fs.DirEntry) bool { return strings.HasPrefix(f.Name(), prefix) })
}

// seals counts the files with the marks of a staged blob. Marks whose blob is gone do not count.
func (b simBlobs) seals() (n int) {
	for _, f := range b {
		if name, isMarks := strings.CutPrefix(f.Name(), "marks-"); isMarks && b.has("staged-"+name) {
			n++
		}
	}
	return n
}

// staged returns the name of the output file with a size, or "".
func (b simBlobs) staged(size int) string {
	for _, f := range b {
		name, isStaged := strings.CutPrefix(f.Name(), "staged-")
		if !isStaged {
			continue
		}
		if info, err := f.Info(); err == nil && info.Size() == int64(size) {
			return name
		}
	}
	return ""
}

// stepOf returns the step of a task on a worker, or "". It judges by the programs and by the files on both disks.
func (w *simWorld) stepOf(s *simSubmitted, worker int, atWorker, atMaster simBlobs) simStep {
	w.mu.Lock()
	defer w.mu.Unlock()

	var last *simRun
	busySlots := 0
	for _, r := range w.runs {
		if r.host.agent == worker && r.isRunning() {
			busySlots++
		}
		if r.host.agent == worker && r.id == s.id {
			last = r
		}
	}

	if last == nil {
		isElsewhere := s.result.Worker != "" && s.result.Worker != fmt.Sprint("n", worker)
		switch {
		case s.result.State.Final() || isElsewhere:
			return ""
		case s.result.Phase == tasks.PhaseSetup && w.hosts[worker].setups.Load() > 0:
			return setupRuns
		case atWorker.has("incoming-" + s.inputs[0].hash):
			return inputMoves
		case atWorker.has(s.inputs[0].hash) && busySlots == w.plan.slots:
			return inputWaits
		}
		return ""
	}

	if last.isRunning() {
		return programRuns
	}

	output := atWorker.staged(len(s.outputs[0].data))
	switch {
	case output == "":
		return ""
	case s.result.State == tasks.StateDone:
		return resultStored
	case s.result.State.Final():
		return ""
	case atMaster.has("incoming-" + output):
		return resultMoves
	case len(s.outputs) == 1: // otherwise a later file may be on its way
		return resultWaits
	}
	return ""
}

// strikeDue causes the first fault that is due and finds a task in its step.
func (w *simWorld) strikeDue() {
	isDue := func(f simFault) bool { return time.Since(w.began) >= f.after }
	if w.Agent(simMaster) == nil || !slices.ContainsFunc(w.faults, isDue) {
		return
	}

	atMaster := w.blobs(simMaster)
	for worker := simMaster + 1; worker <= w.Len(); worker++ {
		if w.Agent(worker) == nil {
			continue
		}

		atWorker := w.blobs(worker)
		for _, s := range w.submitted {
			step := w.stepOf(s, worker, atWorker, atMaster)
			i := slices.IndexFunc(w.faults, func(f simFault) bool { return f.step == step && isDue(f) })
			if i < 0 {
				continue
			}

			w.strike(w.faults[i], s, worker)
			w.faults = slices.Delete(w.faults, i, i+1)
			return
		}
	}
}

func (w *simWorld) strike(f simFault, s *simSubmitted, worker int) {
	w.note("%s for %v: task %d on n%d is in the step %q", f.kind, f.lasts, s.index, worker, f.step)
	w.strikes[f.simStrike]++
	w.struck = append(w.struck, f.simStrike)

	event := history.Event{
		Name: histories.Fault,
		What: history.What(fmt.Sprintf("%s, %s", f.kind, f.step)),
		Peer: w.Agent(worker).Self().ID,
		To:   w.Agent(simMaster).Self().ID,
	}

	repair := func() {}
	switch f.kind {
	case taskCancelled:
		_, err := w.Agent(simMaster).Cancel(s.id, tasks.StopCancel)
		w.must(err)
		s.cancelled = !s.result.State.Final()
		return
	case workerKilled:
		repair = w.kill(worker)
	case masterKilled:
		repair = w.kill(simMaster)
	case linkReset:
		w.Reset(simMaster, worker)
		f.lasts = 0
	case linkCut:
		w.Cut(simMaster, worker)
		repair = func() { w.Heal(simMaster, worker) }
	}

	w.harness.Add(event)
	w.repairs = append(w.repairs, simRepair{time.Now().Add(f.lasts), func() {
		w.note("%s is over", f.kind)
		repair()
		event.Name = histories.FaultOver
		w.harness.Add(event)
	}})
}

func (w *simWorld) repairDue() {
	w.repairs = slices.DeleteFunc(w.repairs, func(r simRepair) bool {
		isDue := !time.Now().Before(r.at)
		if isDue {
			r.do()
		}
		return isDue
	})
}

// kill ends an agent as SIGKILL does, and returns the function that starts it again. An agent in this process can
// only be closed, which tidies up. So kill restores its files and its history to the state before.
func (w *simWorld) kill(i int) (restart func()) {
	w.mu.Lock()
	w.hosts[i].killed = true
	w.mu.Unlock()

	state := w.stateDir(i)
	saved := state + ".saved"
	w.must(os.CopyFS(filepath.Join(saved, "journal"), os.DirFS(filepath.Join(state, "journal"))))
	w.must(linkAll(filepath.Join(saved, "blobs"), filepath.Join(state, "blobs")))
	if i != simMaster {
		w.must(linkAll(filepath.Join(saved, "work"), filepath.Join(state, "work")))
	}
	if _, err := os.Stat(filepath.Join(state, "env")); err == nil {
		w.must(linkAll(filepath.Join(saved, "env"), filepath.Join(state, "env")))
	}
	written, err := os.Stat(w.historyFile(i))
	w.must(err)

	w.Kill(i)

	w.must(os.Truncate(w.historyFile(i), written.Size()))
	parts, err := os.ReadDir(saved)
	w.must(err)
	for _, part := range parts {
		w.must(os.RemoveAll(filepath.Join(state, part.Name())))
		w.must(os.Rename(filepath.Join(saved, part.Name()), filepath.Join(state, part.Name())))
	}
	return func() { w.Restart(w.t, i) }
}

// linkAll copies the directories below from, with hard links to their files.
func linkAll(to, from string) error {
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		target := to + strings.TrimPrefix(path, from)
		if entry.IsDir() {
			return os.MkdirAll(target, 0o700)
		}
		return os.Link(path, target)
	})
}
