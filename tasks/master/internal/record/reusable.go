package record

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// Reusable describes a result that is kept for tasks.Options.Reuse. The result itself is in a
// separate record, so that the agent doesn't have to read it at startup.
type Reusable struct {
	Files    []File
	Segments []File // the segments of its transcript
	Bytes    int64  // the size of both records on disk

	Run              tasks.ID // the run that produced it; zero in old records
	Worker, WorkerID string
	Clock            time.Duration // the time by master.Config.Clock when its task ended

	HasValueFile bool     // the last of Files is a function's return value
	OwnKey       tasks.ID // for a task with inputs from other jobs, its key without those inputs
	Tags         string   // the digest from reuse.TagsOf; empty if unknown
}

// Essentials returns the blobs that the submitter has no copy of: the function's return value and
// the transcript's segments.
func (r *Reusable) Essentials() []File {
	if r.HasValueFile && len(r.Files) > 0 {
		return slices.Concat(r.Files[len(r.Files)-1:], r.Segments)
	}
	return r.Segments
}

// EncodeReusedEnd encodes r as a KindReusedEnd record. listing is what reuse.List returned for r's
// tree, or nil.
func EncodeReusedEnd(r *tasks.Result, listing []tasks.OutputFile) []byte {
	e := newEndRecord(r, 0)
	if listing != nil {
		e.Listing = encodeOutcome(tasks.Outcome{Outputs: listing})
	}
	return Encode(e)
}

// DecodeListing returns the listing that EncodeReusedEnd stored in b, or nil if there is none.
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
