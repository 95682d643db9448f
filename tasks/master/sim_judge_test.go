package master

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/test/check/verify"
)

const (
	// healed is when all faults have ended.
	healed = 25 * time.Second
	// settled is how long after healed every task must have ended. It covers the grace period of a
	// master, twice the longest delay, and the longest task.
	settled = 2 * time.Minute
)

// live runs the world and checks it. It is called inside a bubble.
func (w *world) live() {
	for _, s := range w.workers {
		s.start()
	}
	for _, s := range w.masters {
		s.start()
	}
	w.plan()
	w.runEvents(healed)
	w.heal()
	w.awaitEnds()
	w.awaitQuiet()
	w.checkLeftovers()
	w.checkRestart()
	for _, s := range w.workers {
		s.stop()
	}
	w.clients.Wait()
	w.harness.Close()
}

// heal ends the remaining faults.
func (w *world) heal() {
	for _, e := range slices.Clone(w.queue) {
		e.do()
	}
	w.net.HealAll()
	for _, s := range w.workers {
		if s.worker == nil || s.holds != 0 {
			w.wrong("worker %s does not run", s.name)
		}
	}
	for _, s := range w.masters {
		if s.m == nil || s.holds != 0 || s.diskFaults != 0 {
			w.wrong("master %s does not run: %d holds, %d faults of its disk", s.name, s.holds, s.diskFaults)
			continue
		}
		for _, sw := range w.workers {
			s.m.Update(sw.info())
		}
	}
	w.queue = nil
}

// awaitEnds waits until all accepted tasks have ended, and gives clients their results.
func (w *world) awaitEnds() {
	until := time.Now().Add(settled + w.p.listTime())
	told := map[tasks.ID]bool{}
	for {
		open := ""
		w.mu.Lock()
		runs := w.runs
		w.mu.Unlock()
		for i := range runs {
			w.mu.Lock()
			a := w.runs[i]
			w.mu.Unlock()
			if a == nil {
				continue
			}
			for j, id := range a.ids {
				if told[id] {
					continue
				}
				if r, ended := w.look(i, a, j); ended {
					told[id] = true
				} else {
					open += fmt.Sprintf("\n\t%s %+v %s %s on %q attempt %d: %s", id, w.p.tasks[i].sub.Target, w.p.tasks[i].sub.Task.Argv, r.State, r.Worker, r.Attempt, r.Waits)
				}
			}
		}
		if open == "" {
			return
		}
		w.checkIdleWorkers()
		if time.Now().After(until) {
			w.wrong("%v after the last fault these tasks have not ended:%s", settled+w.p.listTime(), open)
			return
		}
		time.Sleep(250 * time.Millisecond)
	}
}

// look returns the state of a task, as its client gets it.
func (w *world) look(i int, a *acceptedRun, j int) (r tasks.Result, ended bool) {
	opt := &w.p.tasks[i].sub.Options
	s, id := a.owner, a.ids[j]
	if opt.Ephemeral {
		if a.start != s.life { // it was lost with its master
			return r, true
		}
		r = a.run.Tasks()[j]
	} else {
		var err error
		r, err = s.m.Task(id)
		w.mu.Lock()
		_, known := w.final[id]
		w.mu.Unlock()
		if errors.Is(err, tasks.ErrUnknown) && (known || a.start != s.life) && (w.p.masters[s.i].maxRetained < 1000 || w.p.has(diskLow, diskFull)) {
			return r, true
		}
		if err != nil {
			w.wrong("task %s was accepted, and master %s says: %v", id, s.name, err)
			return r, true
		}
		if r.State.Final() {
			s.history.Add(history.Event{Name: history.Answered, Task: id, State: r.State, Hash: history.Hash(&r.Outcome)})
		}
	}
	if w.p.tasks[i].sub.Target.N > 1 && r.State == tasks.StateDone {
		p := runWorker{r.Run, r.WorkerID}
		if other, ok := w.apart[p]; ok && other != id {
			w.wrong("tasks %s and %s of one run, which are for different workers, have both been done by %s", other, id, r.Worker)
		}
		w.apart[p] = id
	}
	w.checkDefect(i, &r)
	w.checkAway(i, &r)
	if argv := w.p.tasks[i].sub.Task.Argv[1:]; r.State == tasks.StateDone && (string(r.Value) != argv[0] || fmt.Sprint(r.StdoutBytes) != argv[2]) {
		w.wrong("task %s is done with the value %s after %d bytes, want %s after %s", id, r.Value, r.StdoutBytes, argv[0], argv[2])
	}
	return r, r.State.Final()
}

// checkAway checks tasks whose worker was away for a while.
func (w *world) checkAway(i int, r *tasks.Result) {
	sub := &w.p.tasks[i].sub
	if r.Code == tasks.Poison && !w.p.has(killWorker) {
		w.wrong("task %s is given up as a danger to workers, and none was killed: %s", r.ID, r.Text)
	}
	ended := w.p.has(killWorker, stopWorker, upgradeWorker, drainWorker, removeMember, killMaster, stopMaster, diskLow, diskFull, diskFails)
	if len(sub.Target.On) == 0 || !sub.Options.Detached || sub.Options.AtMostOnce() || ended {
		return
	}
	if r.State == tasks.StateLost {
		w.wrong("task %s for %s is lost, which was only cut off: %s", r.ID, sub.Target.On[0], r.Text)
	}
	w.mu.Lock()
	begun := w.begun[r.ID]
	w.mu.Unlock()
	if begun > 1+sub.Options.Retry {
		w.wrong("task %s began %d times on %s, which was only cut off", r.ID, begun, sub.Target.On[0])
	}
}

// awaitQuiet waits until no task runs and workers keep no results. A result that no master acks is removed
// after keepOutcome.
func (w *world) awaitQuiet() {
	until := time.Now().Add(keepOutcome + 15*time.Second)
	for {
		w.mu.Lock()
		active := w.active
		w.mu.Unlock()
		what := ""
		if active > 0 {
			what = fmt.Sprintf("%d runners; ", active)
		}
		for _, s := range w.workers {
			if l, n := s.worker.Load(), s.worker.Outcomes(); l.Busy+l.Queued > 0 || n > 0 {
				what += fmt.Sprintf("worker %s has %d slots in use, %d attempts that wait, and %d outcomes; ", s.name, l.Busy, l.Queued, n)
			}
		}
		if what == "" {
			break
		}
		if time.Now().After(until) {
			w.wrong("all tasks have ended, and there are still %s", what)
			break
		}
		time.Sleep(250 * time.Millisecond)
	}
	time.Sleep(2 * time.Second) // records and acks are sent in groups
	synctest.Wait()
}

func (w *world) checkLeftovers() {
	for _, s := range w.masters {
		m := s.m
		m.mu.Lock()
		m.checkLeftoversLocked(w)
		for _, sw := range m.roster.workers {
			if sw.refs != 0 || sw.dialling {
				w.wrong("master %s: worker %s is pinned %d times, dialling %t", s.name, sw.Info.Name, sw.refs, sw.dialling)
			}
		}
		n, all, bytes := 0, 0, int64(0)
		for _, e := range m.retention.Ended() {
			all, bytes = all+len(e.Tasks)+len(e.Blocks), bytes+e.Bytes
			if e.Durable {
				n += len(e.Tasks)
			}
			for _, b := range e.Blocks {
				ended, err := record.Ended(s.journal, b.Span)
				if err != nil {
					w.wrong("master %s: %v", s.name, err)
				}
				n += len(ended)
			}
		}
		if all != m.retention.Size().Tasks || bytes != m.retention.Size().Bytes {
			w.wrong("master %s: %d tasks with %d bytes are retained, and it counts %d with %d", s.name, all, bytes, m.retention.Size().Tasks, m.retention.Size().Bytes)
		}
		m.mu.Unlock()
		if n := s.journal.Len(record.KindAttempt) + s.journal.Len(record.KindCancel); n != 0 {
			w.wrong("master %s: %d records of attempts and cancellations are left", s.name, n)
		}
		if have := s.journal.Len(record.KindEnd); have != n {
			w.wrong("master %s: the journal has %d ends, and %d tasks are retained", s.name, have, n)
		}
	}
}

// checkRestart restarts each master, which must return the same results as before.
func (w *world) checkRestart() {
	for _, s := range w.masters {
		s.m.audit() // applies the limits to results that were delivered since, as the restart does
		synctest.Wait()

		before := s.m.List(tasks.ID{}, nil, 10_000)
		s.stop()
		s.start()
		if s.m == nil {
			continue
		}
		after := s.m.List(tasks.ID{}, nil, 10_000)
		if len(before) != len(after) {
			w.wrong("master %s lists %d tasks, and %d after a restart", s.name, len(before), len(after))
		}
		for i := range min(len(before), len(after)) {
			if a, b := &before[i], &after[i]; a.ID != b.ID || !bytes.Equal(record.EncodeEnd(a, 0), record.EncodeEnd(b, 0)) {
				w.wrong("master %s says\n%+v\nand after a restart\n%+v", s.name, *a, *b)
			}
		}
		if n := s.m.Stats().Open; n != 0 {
			w.wrong("after a restart %d tasks are open", n)
		}
		s.stop()
	}
}

// checkHistories checks the histories of all nodes.
func (w *world) checkHistories() {
	var hs []verify.Source
	for _, t := range w.histories {
		hs = append(hs, verify.Source{Name: t.name, Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(t.b.Bytes())), nil }})
	}
	truth := verify.Source{Name: "truth", Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(w.truth.Bytes())), nil }}
	cfg := verify.DefaultConfig()
	cfg.Settle = 0
	r, err := verify.Check(cfg, hs, []verify.Source{truth})
	if err != nil {
		w.wrong("histories: %v", err)
		return
	}
	if !r.OK() {
		var b strings.Builder
		r.Print(&b)
		w.wrong("%s", b.String())
	}
}
