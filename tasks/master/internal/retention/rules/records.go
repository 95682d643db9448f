package rules

import (
	"iter"

	"github.com/scagent/scagent/tasks"
)

// Job is an ended job with all its runs.
type Job struct {
	Standing Standing
	Size
	HasFailed bool
	IsNewest  bool // the newest job is never removed to meet a size limit
}

// Size is the size of records.
type Size struct {
	Tasks int
	Bytes int64
}

func (s *Size) add(other Size, sign int) {
	s.Tasks += sign * other.Tasks
	s.Bytes += int64(sign) * other.Bytes
}

// excess returns the limit that s exceeds, or "".
func (s Size) excess(limit Size) tasks.RemovalReason {
	switch {
	case s.Tasks > limit.Tasks:
		return tasks.RemovedForNumber
	case s.Bytes > limit.Bytes:
		return tasks.RemovedForBytes
	}
	return ""
}

// RecordsToRemove returns the jobs to remove, each with the reason. jobs must yield the oldest job
// first, and is iterated several times.
func RecordsToRemove[K comparable](l Limits, jobs iter.Seq2[K, Job]) map[K]tasks.RemovalReason {
	going := map[K]tasks.RemovalReason{}

	var protected, removable, failed Size
	count := func(j Job, sign int) {
		removable.add(j.Size, sign)
		if j.HasFailed {
			failed.add(j.Size, sign)
		}
	}

	for key, j := range jobs {
		switch j.Standing {
		case Expired:
			going[key] = tasks.RemovedForAge
		case Protected:
			protected.add(j.Size, 1)
		default:
			count(j, 1)
		}
	}

	limit := Size{room(l.Tasks, protected.Tasks), room(min(l.Bytes, l.RecordBytes), protected.Bytes)}
	half := Size{limit.Tasks / 2, limit.Bytes / 2}

	// A record that contains the tail of a long output is a thousand times larger than others.
	// Removing small records can't make up for that, so they are spared at first.
	bytesPerTask := removable.Bytes / int64(max(1, removable.Tasks))
	helps := func(j Job) bool { return removable.Tasks > limit.Tasks || 2*j.Bytes >= bytesPerTask }

	// Failed jobs are kept longest, as long as they use at most half of the limit.
	turns := []func(Job) bool{
		func(j Job) bool { return helps(j) && j.Standing == Overdue },
		func(j Job) bool { return helps(j) && j.HasFailed && failed.excess(half) != "" },
		func(j Job) bool { return helps(j) && !j.HasFailed },
		helps,
		func(Job) bool { return true },
	}

	for _, hasTurn := range turns {
		for key, j := range jobs {
			reason := removable.excess(limit)
			if reason == "" {
				return going
			}

			mayGo := j.Standing != Protected && !j.IsNewest
			if mayGo && hasTurn(j) && going[key] == "" {
				going[key] = reason
				count(j, -1)
			}
		}
	}
	return going
}

// KeepsExtras reports whether a followed run may write optional records that its client doesn't
// need. recordBytes is the size of its records so far.
func (l Limits) KeepsExtras(recordBytes int64) bool { return recordBytes <= l.Bytes/2 }
