package rules

import "time"

const (
	// DefaultAge is the default of Limits.Age. A lower one also bounds the values and output of detached jobs.
	DefaultAge = 24 * time.Hour

	// ReaderAge is how long the results of a detached job wait for their reader.
	ReaderAge = 7 * 24 * time.Hour

	// FetchGrace is how long a client has for the files of a result that it has got.
	FetchGrace = 10 * time.Minute
)

// Limits bound the ended jobs together. A block counts as one task.
type Limits struct {
	Age   time.Duration
	Tasks int
	Bytes int64

	RecordBytes int64 // what the journal can hold
}

// Run has the facts about an ended run that decide how long it stays.
type Run struct {
	Age time.Duration

	IsInUse   bool // by a client, a retry or another job
	IsLastRun bool // of an active schedule

	HasFiles    bool          // that its last client may still want
	SinceClient time.Duration // since that client has left

	// Only detached runs have these.
	IsUnfetched bool // its owner lacks its files
	HasOutput   bool // or values
}

// Standing says what may happen to a run. A job has the highest standing of its runs.
type Standing uint8

const (
	// Expired runs go.
	Expired Standing = iota
	// Overdue runs stay only for their reader. Their keys and secrets go.
	Overdue
	// Recent runs stay within the limits.
	Recent
	// Protected runs stay with their files, whatever the limits and the disk say.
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

// AwaitsFetch reports whether a client still has time for the files.
func (r Run) AwaitsFetch() bool {
	return r.IsUnfetched && r.Age < ReaderAge || r.HasFiles && r.SinceClient < FetchGrace
}

// KeyTimeLeft returns how long the key of a run lasts if the run is forgotten now.
func (l Limits) KeyTimeLeft(r Run) time.Duration {
	if r.IsUnfetched {
		return max(l.Age, ReaderAge) - r.Age
	}
	return l.Age - r.Age
}

// room returns what is left of a limit beside the part that must stay. It is at least half of the limit: if that part is too
// large, the removal of all else cannot help.
func room[N int | int64](limit, staying N) N { return max(limit-staying, limit-limit/2) }
