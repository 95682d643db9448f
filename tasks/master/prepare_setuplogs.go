package master

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

// A run keeps the output of the setups that its tasks have waited for. The logs stay in memory
// until the run ends, and are also stored in one journal record. After a master restarts, workers
// resend the output of running setups.

const (
	// maxLogsOfWorker is the number of setup logs that a run keeps for each worker.
	maxLogsOfWorker = 4
	// maxRunLogBytes is the total size of a run's setup logs. Each log gets an equal share.
	maxRunLogBytes = 1 << 20
	// logSaveDelay delays writing the logs, so that one write covers several finished setups.
	logSaveDelay = 5 * time.Second
	// maxProgressLine limits the length of a setup's last output line in a reason for waiting.
	maxProgressLine = 100
)

// setupLog is the output of one setup.
type setupLog struct {
	tasks.SetupLog
	link *wire.Link // the link on which its last part arrived; nil after a restart
}

// setupLogs contains the output of a run's setups.
type setupLogs struct {
	all     []*setupLog // the oldest first
	unsaved bool
	saves   bool   // a timer calls saveSetupLogsLocked
	blocks  uint32 // size of their record, which is included in Run.blocks
}

// SetupLog handles a part of the output of a setup.
func (m *Master) SetupLog(l *wire.Link, k wire.Key, part tasks.SetupLog) {
	m.mu.Lock()
	defer m.mu.Unlock()

	a := m.store.attempt(l, k)
	if a == nil || m.closed {
		return
	}

	r := a.t.run
	logs := &r.allocEnvironmentLocked().logs
	part.Worker = a.worker().Info.Name
	logs.add(l, part)

	if part.State != tasks.SetupStateRunning && !logs.saves {
		logs.saves = true
		m.after(logSaveDelay, r.saveSetupLogsLocked)
	}
}

// add appends a part to its log. A part that leaves a gap, or repeats output, replaces the output.
func (ls *setupLogs) add(l *wire.Link, part tasks.SetupLog) {
	log := ls.findOrAdd(part.Worker, part.ID)
	if part.Offset != log.End() {
		log.Offset = part.Offset
		log.Output = nil
	}

	log.Output = append(log.Output, part.Output...)
	log.State = part.State
	log.link = l
	ls.unsaved = true

	share := min(tasks.MaxSetupLogBytes, maxRunLogBytes/len(ls.all))
	for _, log := range ls.all {
		if len(log.Output) > share {
			log.Skip(log.End() - int64(share))
			log.Output = bytes.Clone(log.Output) // frees the rest
		}
	}
}

// findOrAdd returns the log of a worker's setup, creating it if necessary. A new log may replace
// that worker's oldest one.
func (ls *setupLogs) findOrAdd(worker string, id uint32) *setupLog {
	var others []int
	for i, log := range ls.all {
		if log.Worker != worker {
			continue
		}
		if log.ID == id {
			return log
		}
		others = append(others, i)
	}

	if len(others) >= maxLogsOfWorker {
		ls.all = slices.Delete(ls.all, others[0], others[0]+1)
	}

	log := &setupLog{SetupLog: tasks.SetupLog{ID: id, Worker: worker}}
	ls.all = append(ls.all, log)
	return log
}

// lastLineOn returns the last line of the setup that runs at the other end of a link, or "".
func (ls *setupLogs) lastLineOn(l *wire.Link) string {
	for _, log := range slices.Backward(ls.all) {
		if log.link == l && log.State == tasks.SetupStateRunning {
			return phrase.Shorten(phrase.Line(lastLineOf(log.Output)), maxProgressLine)
		}
	}
	return ""
}

// listLogs returns the logs. A setup for which no task waits any more counts as stopped. env may be nil.
func (env *runEnvironment) listLogs() (list []tasks.SetupLog) {
	if env == nil {
		return nil
	}

	prepares := map[*wire.Link]bool{}
	for a := range env.preparing {
		prepares[a.preparation().link] = true
	}

	for _, log := range env.logs.all {
		shown := log.SetupLog
		if shown.State == tasks.SetupStateRunning && !prepares[log.link] {
			shown.State = tasks.SetupStateStopped
		}
		list = append(list, shown)
	}
	return list
}

// saveSetupLogsLocked writes the logs of a durable run. After the end of the run, it frees their memory.
func (r *Run) saveSetupLogsLocked() {
	env := r.environmentLocked()
	if env == nil || !r.durable {
		return
	}

	logs := &env.logs
	logs.saves = false
	if logs.unsaved {
		value := record.Encode(env.listLogs())
		r.countSetupLogsLocked(len(value))
		logs.unsaved = false

		// A full disk may reject the record, so that it never delays a result.
		r.m.cfg.Journal.Try(func(error) {}, journal.Record{Kind: record.KindSetupLogs, ID: r.id, Value: value})
	}

	if r.hasEndedLocked() && logs.all != nil {
		r.m.cfg.Journal.Try(func(error) { r.m.after(0, func() { logs.all = nil }) })
	}
}

// countSetupLogsLocked adds the growth of the record to the size of r.
func (r *Run) countSetupLogsLocked(recordBytes int) {
	logs := &r.extra.environment.logs
	growth := max(recordBlocks(recordBytes), logs.blocks) - logs.blocks
	logs.blocks += growth
	r.blocks += growth
}

// restoreSetupLogs reads the logs of open runs, and removes those whose run is gone.
func (rs *restore) restoreSetupLogs() {
	for _, id := range slices.Collect(rs.AllIDs(record.KindSetupLogs, tasks.ID{})) {
		if r := rs.m.store.run(id); r != nil && !r.hasEndedLocked() {
			r.readSetupLogsLocked()
		} else if _, err := rs.Reader.Get(record.KindRun, id); errors.Is(err, journal.ErrNone) {
			rs.m.write(journal.Record{Kind: record.KindSetupLogs, ID: id})
		}
	}
}

// readSetupLogsLocked loads the logs of a restored run, which continues without them if they cannot be read.
func (r *Run) readSetupLogsLocked() {
	stored, _ := r.m.archive.SetupLogs(r.id)
	logs := &r.allocEnvironmentLocked().logs
	for _, log := range stored {
		logs.add(nil, log)
	}
}

// SetupLogs returns the output of the setups for which tasks of r have waited, the oldest first. The caller must not
// change the bytes.
func (r *Run) SetupLogs() ([]tasks.SetupLog, error) {
	r.m.mu.Lock()
	list := r.environmentLocked().listLogs()
	r.m.mu.Unlock()

	if list != nil {
		return list, nil
	}
	return r.m.archive.SetupLogs(r.id)
}
