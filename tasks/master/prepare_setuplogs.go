package master

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// A run keeps the output of the setups for which its tasks have waited. It has them in memory until it ends, and in one
// record of the journal. Workers repeat the output of running setups to a restarted master.

const (
	// maxLogsOfWorker is how many setups of each worker a run keeps.
	maxLogsOfWorker = 4
	// maxRunLogBytes is the size that the logs of a run share equally.
	maxRunLogBytes = 1 << 20
	// logSaveDelay collects the ends of several setups for one write.
	logSaveDelay = 5 * time.Second
	// maxProgressLine is how many bytes of a setup's last line the reason for waiting has.
	maxProgressLine = 100
)

// setupLog is the output of one setup.
type setupLog struct {
	tasks.SetupLog
	link *wire.Link // that has brought its last part; nil after a restart
}

// setupLogs is the part of a runEnvironment that has the output of setups.
type setupLogs struct {
	all     []*setupLog // the oldest first
	unsaved bool
	saves   bool   // a timer calls saveSetupLogsLocked
	blocks  uint32 // their part of Run.blocks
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

// findOrAdd returns a log. A new one may displace the oldest of its worker.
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
			return tasks.Shorten(tasks.Line(lastLineOf(log.Output)), maxProgressLine)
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

// restoreSetupLogs reads the logs of open runs, and removes those whose run an older release has removed.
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
