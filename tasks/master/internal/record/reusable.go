package record

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// Reusable describes a result of tasks.Options.Reuse. The result itself has another record, which a start need not read.
type Reusable struct {
	Files    []File
	Segments []File // of its transcript
	Bytes    int64  // of both records on disk

	Run              tasks.ID // that has made it; zero before release 7
	Worker, WorkerID string
	Clock            time.Duration // the time by master.Config.Clock when its task ended

	HasValueFile bool     // the last of Files is the value of a function
	OwnKey       tasks.ID // of a task that takes files of other jobs: its key without these
	Tags         string   // see reuse.TagsOf; empty: not known
}

// Essentials returns the blobs that no submitter has: the value and the segments.
func (r *Reusable) Essentials() []File {
	if r.HasValueFile && len(r.Files) > 0 {
		return slices.Concat(r.Files[len(r.Files)-1:], r.Segments)
	}
	return r.Segments
}

// EncodeReusedEnd returns a record of KindReusedEnd. listing is that of reuse.List for the tree of r, or nil.
func EncodeReusedEnd(r *tasks.Result, listing []tasks.OutputFile) []byte {
	e := newEndRecord(r, 0)
	if listing != nil {
		e.Listing = encodeOutcome(tasks.Outcome{Outputs: listing})
	}
	return Encode(e)
}

// DecodeListing returns the listing of EncodeReusedEnd, or nil.
func DecodeListing(b []byte) []tasks.OutputFile {
	var e endRecord
	var listing tasks.Outcome
	if Decode(b, &e) != nil || !wire.DecodeOutcome(e.Listing, &listing) {
		return nil
	}
	return listing.Outputs
}

// Blobs returns the files and the segments.
func (r *Reusable) Blobs() []File { return slices.Concat(r.Files, r.Segments) }

// ReusableRemoval returns the records that remove the result of a key.
func ReusableRemoval(key tasks.ID) []journal.Record {
	return []journal.Record{{Kind: KindReusable, ID: key}, {Kind: KindReusedEnd, ID: key}}
}
