package filetimes

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks/project"
)

// All times in this package are Unix nanoseconds.
const (
	// step separates two times that must differ. Common file systems store finer times.
	step = int64(time.Microsecond)

	second = int64(time.Second)

	// maxRounding is how much the submitter's file system may round a time down, as FAT does.
	maxRounding = int64(2 * time.Second)

	// maxScanTime is how long after Job.SentAt a file may have been saved and still be uploaded. A file
	// with an even later time was dated into the future on purpose, and keeps that time.
	maxScanTime = int64(10 * time.Minute)

	// resultLifetime is how long a result is remembered if it hasn't become part of the project.
	resultLifetime = int64(30 * 24 * time.Hour)
)

// MaxLead is the most by which Plan dates an edit into the worker's future. That happens with
// Job.WholeSeconds if the last task ended in the same second. The margin is for the steps that keep the files in order.
const MaxLead = 2 * time.Second

// File is a file or directory in an upload.
type File struct {
	Name  string
	Size  int64
	Sum   uint32 // checksum of the contents
	IsDir bool
	Sent  int64 // its modification time on the submitter's host

	// Plan sets the other fields.
	Shown     int64 // the modification time that it gets on this worker
	EditedAt  int64 // when this version of the file first reached the worker; 0 unless it came as an edit
	Unordered bool  // Shown is exempt from following the order of the Sent times
}

// Part is one of the parts into which package project splits an upload. Parts with the same ID
// contain the same files.
type Part struct {
	ID    string
	Files []File
}

// Job is an upload that a task is about to use.
type Job struct {
	SentAt int64 // by the submitter's clock
	Began  int64 // by the worker's clock
	Parts  []Part

	// WholeSeconds is set if this worker's make or file system ignores fractions of a second.
	WholeSeconds bool
}

// Result is a file that a task has written.
type Result struct {
	Size      int64
	Written   int64 // its time on this worker
	Delivered int64 // the time that it gets on the submitter's host
}

// Record is what a worker remembers of the earlier jobs of a project. The zero value has seen none.
type Record struct {
	SentAt  int64 // of the last job
	Parts   []Part
	Results map[string]Result // the latest result for each file name

	// LastEnd is the latest time at which a task can have written anything.
	LastEnd int64
	// Ends maps each Job.Began to the latest time at which a task of that job ended. Plan clears
	// it.
	Ends map[int64]int64

	// IsOutdated makes the next Plan date all files as edited, in their order.
	IsOutdated bool

	// HasCacheDirs makes all changed contents count as an edit. The caller sets it once the project
	// has a build directory that the user can't delete along with the sources.
	HasCacheDirs bool
}

// NoteEnd records that a task ended at the time end, and the files that it wrote. began is the
// Job.Began of its job.
func (r *Record) NoteEnd(began, end int64, results map[string]Result) {
	if r.Ends == nil {
		r.Ends = map[int64]int64{}
	}
	if r.Results == nil {
		r.Results = map[string]Result{}
	}

	r.LastEnd = max(r.LastEnd, end)
	r.Ends[began] = max(r.Ends[began], end)
	maps.Copy(r.Results, results)
}

// Plan chooses File.Shown for every file of a job, and then records that job as the latest one.
func (r *Record) Plan(job Job) {
	earlier := map[string]*File{}
	for _, part := range r.Parts {
		for _, f := range part.Files {
			earlier[f.Name] = &f
		}
	}

	// A task may still be running, or the worker's clock may have been set back.
	if r.LastEnd == 0 {
		r.LastEnd = job.Began - second
	}
	r.LastEnd = min(r.LastEnd, job.Began)

	editTime := r.editTime(earlier, &job)

	var all, changed []*File
	names := map[string]bool{}
	for _, part := range job.Parts {
		for i := range part.Files {
			f := &part.Files[i]
			names[f.Name] = true

			before := earlier[f.Name]
			if before != nil && f.isSameAs(before) {
				r.planUnchanged(f, before, &job)
			} else {
				r.planChanged(f, before, &job, editTime)
				changed = append(changed, f)
			}
			if r.IsOutdated && !f.IsDir {
				f.Shown = max(f.Shown, editTime)
			}
			all = append(all, f)
		}
	}

	r.followRestored(changed, &job)
	keepOrder(slices.DeleteFunc(all, func(f *File) bool { return f.Unordered }), job.Began)

	isCrowded := len(r.Results) > 2*project.MaxFiles
	maps.DeleteFunc(r.Results, func(name string, result Result) bool {
		return !names[name] && (isCrowded || result.Written < job.Began-resultLifetime)
	})
	r.SentAt = job.SentAt
	r.Parts = job.Parts
	r.Ends = nil
	r.IsOutdated = false
}

// nextSecond returns the first time that looks later than t to tools that compare whole seconds,
// such as Apple's make.
func nextSecond(t int64) int64 { return t - t%second + second }

// after returns a time that looks later than t. That is the next second, unless it lies in the future
// and the worker can do without it. make warns of a file in the future, and builds it twice.
func (job *Job) after(t int64) int64 {
	if next := nextSecond(t); next <= job.Began || job.WholeSeconds {
		return next
	}
	return t + step
}

// editTime returns the earliest time that makes a file look edited since the last task.
func (r *Record) editTime(earlier map[string]*File, job *Job) int64 {
	first := job.after(r.LastEnd)

	// The last job's edits may have that time already, and Ninja remembers the times that it saw.
	t := first
	for _, f := range earlier {
		if f.Shown >= t && f.Shown < first+second {
			t = f.Shown + step
		}
	}
	return t
}

func (f *File) isSameAs(o *File) bool { return f.Sent == o.Sent && !f.hasOtherContents(o) }

func (f *File) hasOtherContents(o *File) bool { return f.Size != o.Size || f.Sum != o.Sum }

// planUnchanged plans a file that the last job had too.
func (r *Record) planUnchanged(f, before *File, job *Job) {
	*f = *before

	// A job from before the edit may have kept running, and built the old version since.
	for began, end := range r.Ends {
		if began < f.EditedAt {
			f.Shown = max(f.Shown, job.after(min(end, r.LastEnd)))
		}
	}
}

// planChanged plans a file that is new, or whose time or contents differ from the last job's.
// before is the last job's file of that name, or nil.
func (r *Record) planChanged(f, before *File, job *Job, editTime int64) {
	f.Shown = f.Sent
	f.EditedAt = 0
	f.Unordered = false

	result, wasBuilt := r.Results[f.Name]
	isFirstJob := r.SentAt == 0
	isBackdated := r.isBackdated(f)
	isReplaced := before != nil && f.hasOtherContents(before)
	isLatestJob := job.SentAt >= r.SentAt // false if an older job is repeated, or the user's clock was set back
	isOlderVersion := isReplaced && isLatestJob && f.Sent < before.Sent

	switch {
	case f.Sent > job.SentAt+maxScanTime:
		f.Unordered = true
	case wasBuilt && result.isDeliveredAs(f):
		f.Shown = result.Written
	case isFirstJob && f.Sent > job.Began:
		f.Shown = r.LastEnd + step
	case isFirstJob, isBackdated && !isReplaced: // nothing can have been built from another version
	case isBackdated && (wasBuilt || isOlderVersion):
		// make would heed the old date locally. The file may be a build product, so even as an edit
		// it stays in order, and doesn't look newer than its sources.
		if r.HasCacheDirs {
			r.planEdit(f, job, editTime)
		}
	default:
		r.planEdit(f, job, editTime)

		// A newer version that came with an old time, as from tar or cp -p, must not make every
		// file that was saved after it look edited too. If this job is a repeat of an older one,
		// however, those files may be the sources from which f was built.
		f.Unordered = isBackdated && isLatestJob
	}
}

// followRestored preserves the order of the changed files' times when some of them were restored
// with old times. For example, an unpacked release may contain a new grammar and a parser generated
// from it. Both have old times, but the parser must stay newer than the grammar.
func (r *Record) followRestored(changed []*File, job *Job) {
	var oldest *File
	for _, f := range changed {
		if isRestored := f.Unordered && f.EditedAt != 0; isRestored && (oldest == nil || f.Sent < oldest.Sent) {
			oldest = f
		}
	}
	if oldest == nil {
		return
	}

	later := slices.DeleteFunc(changed, func(f *File) bool { return f.Sent < oldest.Sent || f.Sent > job.SentAt+maxScanTime })
	for _, f := range later {
		f.Unordered = r.isBackdated(f)
	}
	keepOrder(later, job.Began)
}

// isBackdated reports whether a changed file's time is earlier than the last job, which means that
// the user can't have just saved it.
func (r *Record) isBackdated(f *File) bool { return f.Sent < r.SentAt-maxRounding }

func (r *Record) planEdit(f *File, job *Job, editTime int64) {
	if f.IsDir { // a directory's time changes whenever a result is downloaded into it
		editTime = r.LastEnd + step
	} else {
		f.EditedAt = job.Began
	}

	if f.Sent < editTime || f.Sent > job.Began {
		f.Shown = editTime
	}
}

// isDeliveredAs reports whether the uploaded file f is this result, unchanged since it was
// downloaded. An edit would have given it a later time.
func (result Result) isDeliveredAs(f *File) bool {
	return f.Size == result.Size && f.Sent <= result.Delivered && f.Sent > result.Delivered-maxRounding
}

// keepOrder raises the files' Shown times until each file is newer than all files with an earlier
// Sent time. A raised file that was sent with a later second gets a later second too, unless that
// is after now. It sorts files by Sent.
func keepOrder(files []*File, now int64) {
	slices.SortFunc(files, func(a, b *File) int { return cmp.Compare(a.Sent, b.Sent) })

	var ofEarlier, ofAll *File // the newest file so far: among those with an earlier Sent, and among all
	for i, f := range files {
		if i > 0 && f.Sent > files[i-1].Sent {
			ofEarlier = ofAll
		}
		if ofEarlier != nil && f.Shown <= ofEarlier.Shown {
			f.Shown = ofEarlier.Shown + step
			if next := nextSecond(ofEarlier.Shown); f.Sent >= nextSecond(ofEarlier.Sent) && next <= now {
				f.Shown = next
			}
		}
		if ofAll == nil || f.Shown > ofAll.Shown {
			ofAll = f
		}
	}
}
