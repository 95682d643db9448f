// Package fallback logs and counts the cases in which an agent sends or writes something in full,
// although the changes alone might have been enough.
package fallback

import (
	"log/slog"
	"sync/atomic"
)

// Reason says why a shortcut was not taken.
type Reason uint8

// The reasons why a blob is transferred in full, a directory is written again, or a snapshot is
// unpacked or mounted again.
const (
	BlobNoBase Reason = iota
	BlobFastLink
	BlobNotDescribed
	BlobLittleInCommon
	BlobAssemblyFailed

	DirNoneIdle
	DirLittleInCommon
	DirNoPlan
	DirNoSpace
	DirInUse
	DirAbandoned
	DirError

	SnapshotNoFUSE
	SnapshotServerEnded
)

const (
	wholeBlob  = "blob: content travels whole"
	wholeDir   = "laidout: all inputs are written"
	droppedDir = "laidout: directory is not used again"
)

var reasons = [...]struct{ label, event string }{
	BlobNoBase:         {"blob_no_base", wholeBlob},
	BlobFastLink:       {"blob_fast_link", wholeBlob},
	BlobNotDescribed:   {"blob_not_described", wholeBlob},
	BlobLittleInCommon: {"blob_little_in_common", wholeBlob},
	BlobAssemblyFailed: {"blob_assembly_failed", wholeBlob},

	DirNoneIdle:       {"dir_none_idle", wholeDir},
	DirLittleInCommon: {"dir_little_in_common", wholeDir},
	DirNoPlan:         {"dir_no_plan", wholeDir},
	DirNoSpace:        {"dir_no_space", droppedDir},
	DirInUse:          {"dir_in_use", droppedDir},
	DirAbandoned:      {"dir_abandoned", droppedDir},
	DirError:          {"dir_error", droppedDir},

	SnapshotNoFUSE:      {"snapshot_no_fuse", "lazyfs: task needs the whole snapshot"},
	SnapshotServerEnded: {"snapshot_server_ended", "lazyfs: snapshot is mounted again"},
}

// Log logs and counts the fallbacks of one agent. It is safe for concurrent use. A nil *Log records
// nothing.
type Log struct {
	logger *slog.Logger
	counts [len(reasons)]atomic.Uint64
}

// New returns a Log that writes to logger, at the level DEBUG.
func New(logger *slog.Logger) *Log { return &Log{logger: logger} }

// Note logs and counts one fallback. err may be nil. fields are key-value pairs, as in package
// slog.
func (l *Log) Note(why Reason, err error, fields ...any) {
	if l == nil {
		return
	}
	l.counts[why].Add(1)

	all := append([]any{"reason", reasons[why].label}, fields...)
	if err != nil {
		all = append(all, "err", err)
	}
	l.logger.Debug(reasons[why].event, all...)
}

// Counts returns the number of fallbacks for each reason, including reasons with a count of 0.
func (l *Log) Counts() map[string]uint64 {
	if l == nil {
		return nil
	}

	counts := map[string]uint64{}
	for why, r := range reasons {
		counts[r.label] = l.counts[why].Load()
	}
	return counts
}
