package master

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/observe/logs"
)

const (
	maxLargest = 5
	// unfetchedWarningPause is the minimum time between log warnings about results that nobody has
	// downloaded.
	unfetchedWarningPause = time.Hour
)

// Storage describes a master's disk space for jobs.
type Storage struct {
	Host   string
	IsFull bool // new jobs are refused, or results are waiting for space

	LimitBytes     int64
	UnfetchedBytes int64

	// Largest lists the jobs and schedules that contribute most to UnfetchedBytes. It is empty
	// unless UnfetchedBytes exceeds LimitBytes.
	Largest []UnfetchedJob
}

// UnfetchedJob is a job whose files haven't been downloaded yet. For a schedule, it covers all such
// runs together.
type UnfetchedJob struct {
	ID    tasks.ID
	Name  string
	Bytes int64
}

// Storage reports the current state of the master's disk space.
func (m *Master) Storage() Storage {
	m.mu.Lock()
	s := Storage{Host: m.hostName(), LimitBytes: m.retention.Limits().Bytes, IsFull: m.room.hasWaitersLocked()}
	sizes := m.retention.Unfetched()
	m.mu.Unlock()

	if j, isMeasured := m.cfg.Journal.(measuredJournal); isMeasured && j.Shortage(nil, rules.Step).Bytes > 0 {
		s.IsFull = true
	}

	for _, bytes := range sizes {
		s.UnfetchedBytes += bytes
	}
	if s.UnfetchedBytes <= s.LimitBytes {
		return s
	}

	largest := slices.SortedFunc(maps.Keys(sizes), func(a, b tasks.ID) int { return cmp.Or(cmp.Compare(sizes[b], sizes[a]), a.Compare(b)) })
	for _, run := range largest[:min(len(largest), maxLargest)] {
		job := UnfetchedJob{ID: run, Bytes: sizes[run]}
		if r, err := m.Run(run); err == nil { // the runs of a schedule may outlive it
			job.ID = r.listedID()
			job.Name = r.Options.Name
		}
		s.Largest = append(s.Largest, job)
	}
	return s
}

// warnOfUnfetchedLocked logs the jobs whose unfetched files exceed the limit, from time to time.
func (rm *room) warnOfUnfetchedLocked() {
	m := rm.m
	if m.retention.Usage().Jobs <= m.retention.Limits().Bytes || time.Since(rm.warnedAt) < unfetchedWarningPause {
		return
	}

	m.wg.Go(func() {
		s := m.Storage()
		if len(s.Largest) == 0 {
			return
		}

		var jobs []string
		for _, job := range s.Largest {
			jobs = append(jobs, strings.TrimSpace(job.ID.Short()+" "+job.Name))
		}
		m.cfg.log().Warn("tasks: unread results exceed -retain-bytes and may fill the disk unless you fetch or forget them",
			"bytes", s.UnfetchedBytes, "limit", s.LimitBytes, logs.Quoted("jobs", strings.Join(jobs, ", ")))

		m.mu.Lock()
		defer m.mu.Unlock()
		rm.warnedAt = time.Now()
	})
}
