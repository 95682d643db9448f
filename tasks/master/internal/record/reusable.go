package record

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Reusable describes a result of tasks.Options.Reuse. The result itself has another record, which a start need not read.
type Reusable struct {
	Files    []File
	Segments []File // of its transcript
	Bytes    int64  // of both records on disk

	Run              tasks.ID // that has made it; zero before release 7
	Worker, WorkerID string
	Clock            time.Duration // the time by master.Config.Clock when its task ended
}

// Blobs returns the files and the segments.
func (r *Reusable) Blobs() []File { return slices.Concat(r.Files, r.Segments) }

// ReusableRemoval returns the records that remove the result of a key.
func ReusableRemoval(key tasks.ID) []journal.Record {
	return []journal.Record{{Kind: KindReusable, ID: key}, {Kind: KindReusedEnd, ID: key}}
}
