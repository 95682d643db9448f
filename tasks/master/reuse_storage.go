package master

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/store/journal"
)

// This file stores results for Options.Reuse. The retention treats them as delivered results.

// keepForReuse stores the successful result r of t for later reuse. If it can't, it records the
// reason in r.Cause.NotReusable.
func (t *task) keepForReuse(r *tasks.Result) {
	if t.reuse() == nil || r.State != tasks.StateDone || r.Reused {
		return
	}

	key := t.wholeReuseKey()
	segments, isWhole := t.storedOutput(r)
	saved := t.run.m.checkpoints.byTask[t.ID]

	cause := r.Cause.OrZero()
	switch {
	case cause.NotReusable != "":
	case cause.MissingProgram != "":
		cause.NotReusable = r.Worker + " lacks " + cause.MissingProgram
	case cause.BashSyntax != "":
		cause.NotReusable = "its command ran without bash"
	case !isWhole || !wording.IsWhole(cause) || r.Fault != 0:
		cause.NotReusable = "part of it is missing, such as output that the agent had no space for"
	case t.isEmptyInDoubt(r):
		cause.NotReusable = "a result is empty, and a program was not found or was killed"
	case saved != nil && saved.Key != key.String():
		cause.NotReusable = "it resumed from another task's checkpoint"
	case key.IsZero() || t.run.takesTempLocked() && key != t.reuse().key:
		cause.NotReusable = "its temporary inputs may have changed"
	case !t.storeReusable(key, r, segments):
		cause.NotReusable = "it doesn't fit within -retain-bytes"
	default:
		return
	}
	r.Cause = &cause
}

// storedOutput returns the transcript of t if its result needs one, and reports whether no output is missing.
func (t *task) storedOutput(r *tasks.Result) (segments []record.File, isWhole bool) {
	if r.StdoutCut+r.StderrCut == 0 {
		return nil, true
	}
	if !t.hasWholeTranscript() {
		return nil, false
	}

	x := t.transcriptOf(t.output)
	for _, c := range x.Stored {
		segments = append(segments, record.File{Blob: c.Blob, Size: c.Size})
	}
	return segments, len(x.Unstored()) == 0
}

// treeListing is the result of reuse.List for a blob.
type treeListing struct {
	blob  string
	files []tasks.OutputFile
}

func isStoredTree(f tasks.OutputFile) bool { return f.Mode == tasks.TreeMode && f.Blob != "" }

// listTree lists the files in the output tree of a successful outcome. It ignores errors, which
// only mean that a submitter can't complete this result with its own copies of the files.
func (m *Master) listTree(ctx context.Context, o *tasks.Outcome) (l treeListing) {
	i := slices.IndexFunc(o.Outputs, isStoredTree)
	if i < 0 || o.Code != tasks.OK {
		return l
	}

	packed, err := m.openBlob(&o.Outputs[i].Content)
	if err != nil {
		return l
	}
	defer packed.Close()

	l.blob = o.Outputs[i].Blob
	l.files, _ = reuse.List(ctx, bufio.NewReaderSize(packed, 64<<10))
	return l
}

// takeListing returns and clears the stored listing of the output tree. It returns nil if the
// listing doesn't belong to result, because another attempt produced it.
func (r *taskReuse) takeListing(result *tasks.Result) []tasks.OutputFile {
	listing := r.listing
	r.listing = treeListing{}

	if i := slices.IndexFunc(result.Outputs, isStoredTree); i < 0 || result.Outputs[i].Blob != listing.blob {
		return nil
	}
	return listing.files
}

// withListedTree saves space by replacing an inline output tree of at least 1 KiB with a listing of
// its files. If there is no such tree, it returns r unchanged.
func withListedTree(r *tasks.Result) (_ *tasks.Result, isUnchanged bool) {
	const minTreeBytes = 1 << 10

	i := slices.IndexFunc(r.Outputs, func(f tasks.OutputFile) bool { return f.Mode == tasks.TreeMode && len(f.Inline) >= minTreeBytes })
	if i < 0 {
		return r, true
	}

	listing, err := reuse.List(context.Background(), bytes.NewReader(r.Outputs[i].Inline))
	if err != nil {
		return r, true
	}

	listed := *r
	listed.Outputs = slices.Concat(r.Outputs[:i], listing, r.Outputs[i+1:])
	return &listed, false
}

func (t *task) storeReusable(key tasks.ID, r *tasks.Result, segments []record.File) (fits bool) {
	m := t.run.m

	withFiles := true
	if !m.retention.Limits().KeepsSmallFiles(m.retention.Usage()) {
		r, withFiles = withListedTree(r)
	}
	end := record.EncodeReusedEnd(r, t.reuse().takeListing(r))

	rec := &record.Reusable{Run: r.Run, Segments: segments, Worker: r.Worker, WorkerID: r.WorkerID, Clock: m.clockTime()}
	rec.Bytes = int64(recordBlocks(len(end))+1) * blockBytes
	eachFile(r.Outputs, func(c *tasks.Content) { rec.Files = append(rec.Files, record.File{Blob: c.Blob, Size: c.Size}) })

	rec.HasValueFile = len(fileContents(withoutValue(r))) < len(rec.Files)
	rec.Tags = t.reuse().tags
	if t.reuse().takesJobFiles {
		rec.OwnKey = t.reuse().ownKey
	}

	if !m.retention.ReplaceReusable(key, rec, withFiles) {
		return false
	}

	// A full disk may reject the records. The next lookup then removes the rest.
	m.unwrittenEnds.Store(rec, end)
	m.cfg.Journal.Try(func(error) { m.unwrittenEnds.Delete(rec) },
		journal.Record{Kind: record.KindReusable, ID: key, Value: record.Encode(rec)},
		journal.Record{Kind: record.KindReusedEnd, ID: key, Value: end})
	return true
}

// readReusables restores the results, the oldest first, and the secret of their keys.
func (rs *restore) readReusables() {
	m := rs.m
	if secret, err := record.Read[[]byte](rs.Reader, record.KindReusedEnd, tasks.ID{}); err == nil {
		m.reuseKeys.secret = *secret
	}

	isGone := func(f record.File) bool { return m.cfg.Contents.Gone(*f.Content()) }
	found := map[tasks.ID]*record.Reusable{}

	for key, value := range rs.Records(record.KindReusable, tasks.ID{}) {
		rec := &record.Reusable{}
		if err := record.Decode(value, rec); err != nil || slices.ContainsFunc(rec.Essentials(), isGone) {
			m.write(record.ReusableRemoval(key)...)
		} else {
			found[key] = rec
		}
	}

	byAge := func(a, b tasks.ID) int { return cmp.Compare(found[a].Clock, found[b].Clock) }
	for _, key := range slices.SortedFunc(maps.Keys(found), byAge) {
		m.retention.AddReusable(key, found[key], !slices.ContainsFunc(found[key].Files, isGone))
	}
}
