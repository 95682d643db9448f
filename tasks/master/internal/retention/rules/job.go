package rules

import "time"

const (
	// DefaultAge is the default for Limits.Age. Setting a lower age also limits how long the values
	// and output of detached jobs are kept.
	DefaultAge = 24 * time.Hour

	// ReaderAge is how long a detached job's results are kept for someone to read or fetch them.
	ReaderAge = 7 * 24 * time.Hour

	// FetchGrace is how long a client has to fetch a result's files after it has received the
	// result.
	FetchGrace = 10 * time.Minute
)

// Limits applies to all ended jobs together. A block counts as one task.
type Limits struct {
	Age   time.Duration
	Tasks int
	Bytes int64

	RecordBytes int64 // what the journal can hold
}

// Run contains the facts about an ended run that determine how long it is kept.
type Run struct {
	Age time.Duration

	IsInUse   bool // a client, a retry or another job is using it
	IsLastRun bool // it is the last run of an active schedule

	HasFiles    bool          // it has files that its last client may still want
	SinceClient time.Duration // the time since that client left

	// These fields are set only for detached runs.
	IsUnfetched bool // its owner hasn't fetched its files
	HasOutput   bool // it produced output or values
}

// Standing says how strongly a run is protected from removal. A job has the highest standing of its
// runs.
type Standing uint8

const (
	// Expired runs are removed.
	Expired Standing = iota
	// Overdue runs are past the age limit, and are kept only so that their output can be read.
	// Their keys and secrets are removed.
	Overdue
	// Recent runs are kept as long as they fit within the limits.
	Recent
	// Protected runs are kept with their files, even if the limits are exceeded or the disk is
	// full.
	Protected
)

// StandingOf returns the standing of a run.
func (l Limits) StandingOf(r Run) Standing {
	waitsForReaders := l.Age >= DefaultAge

	switch {
	case r.IsInUse, r.AwaitsFetch():
		return Protected
	case r.IsLastRun && (waitsForReaders || r.IsUnfetched):
		return Protected
	case r.Age <= l.Age:
		return Recent
	case r.HasOutput && waitsForReaders && r.Age < ReaderAge:
		return Overdue
	}
	return Expired
}

// AwaitsFetch reports whether the run's files must be kept because a client still has time to fetch
// them.
func (r Run) AwaitsFetch() bool {
	return r.IsUnfetched && r.Age < ReaderAge || r.HasFiles && r.SinceClient < FetchGrace
}

// KeyTimeLeft returns how much longer the run's key would stay valid if the run were removed now.
func (l Limits) KeyTimeLeft(r Run) time.Duration {
	if r.IsUnfetched {
		return max(l.Age, ReaderAge) - r.Age
	}
	return l.Age - r.Age
}

// room returns how much of limit is left after subtracting staying, the part that can't be removed.
// The result is at least half of limit, because if staying is too large, removing everything else
// wouldn't help.
func room[N int | int64](limit, staying N) N { return max(limit-staying, limit-limit/2) }
