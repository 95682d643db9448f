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

	// maxRounding is how much the submitter's file system may round a time down, as FAT does.
	maxRounding = int64(2 * time.Second)

	// maxScanTime is how long after Job.SentAt a file may have been saved and still be uploaded. A file
	// with an even later time was dated into the future on purpose, and keeps that time.
	maxScanTime = int64(10 * time.Minute)

	// resultLifetime is how long a result is remembered if it hasn't become part of the project.
	resultLifetime = int64(30 * 24 * time.Hour)
)

// File is a file or directory in an upload.
type File struct {
	Name  string
	Size  int64
	Sum   uint32 // of the contents
	IsDir bool
	Sent  int64 // its time on the submitter's host

	// Plan sets the other fields.
	Shown     int64 // its time on this worker
	EditedAt  int64 // when this version of the file first reached the worker; 0 unless it came as an edit
	Unordered bool  // Shown doesn't follow the order of Sent
}

// Part is a part of an upload, see package project. Parts with the same ID have the same files.
type Part struct {
	ID    string
	Files []File
}

// Job is an upload that a task is about to use.
type Job struct {
	SentAt int64 // by the submitter's clock
	Began  int64 // by the worker's clock
	Parts  []Part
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
	Results map[string]Result // the latest for each name

	// LastEnd is the latest time at which a task can have written anything.
	LastEnd int64
	// Ends has the last end of a task for each Job.Began, since the last Plan.
	Ends map[int64]int64
}

// NoteEnd records the end of a task whose job had began as its Job.Began.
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

// Plan chooses File.Shown for all files of a job, and makes that job the last one of r.
func (r *Record) Plan(job Job) {
	earlier := map[string]File{}
	for _, part := range r.Parts {
		for _, f := range part.Files {
			earlier[f.Name] = f
		}
	}

	// A task may still be running, or the worker's clock may have been set back.
	if r.LastEnd == 0 {
		r.LastEnd = job.Began - int64(time.Second)
	}
	r.LastEnd = min(r.LastEnd, job.Began)

	var all, changed []*File
	names := map[string]bool{}
	for _, part := range job.Parts {
		for i := range part.Files {
			f := &part.Files[i]
			names[f.Name] = true

			before, isKnown := earlier[f.Name]
			if isKnown && f.isSameAs(&before) {
				r.planUnchanged(f, &before)
			} else {
				r.planChanged(f, &job, isKnown && f.hasOtherContents(&before))
				changed = append(changed, f)
			}
			all = append(all, f)
		}
	}

	r.followRestored(changed, &job)
	keepOrder(slices.DeleteFunc(all, func(f *File) bool { return f.Unordered }))

	isCrowded := len(r.Results) > 2*project.MaxFiles
	maps.DeleteFunc(r.Results, func(name string, result Result) bool {
		return !names[name] && (isCrowded || result.Written < job.Began-resultLifetime)
	})
	r.SentAt = job.SentAt
	r.Parts = job.Parts
	r.Ends = nil
}

func (f *File) isSameAs(o *File) bool { return f.Sent == o.Sent && !f.hasOtherContents(o) }

func (f *File) hasOtherContents(o *File) bool { return f.Size != o.Size || f.Sum != o.Sum }

// planUnchanged plans a file that the last job had too.
func (r *Record) planUnchanged(f, before *File) {
	*f = *before

	// A job from before the edit may have kept running, and built the old version since.
	for began, end := range r.Ends {
		if began < f.EditedAt {
			f.Shown = max(f.Shown, min(end, r.LastEnd)+step)
		}
	}
}

// planChanged plans a file that is new, or whose time or contents differ from the last job's. isReplaced says that
// the last job had other contents under its name.
func (r *Record) planChanged(f *File, job *Job, isReplaced bool) {
	f.Shown = f.Sent
	f.EditedAt = 0
	f.Unordered = false

	result, wasBuilt := r.Results[f.Name]
	isFirstJob := r.SentAt == 0
	isBackdated := r.isBackdated(f)

	switch {
	case f.Sent > job.SentAt+maxScanTime:
		f.Unordered = true
	case wasBuilt && result.isDeliveredAs(f):
		f.Shown = result.Written
	case isFirstJob && f.Sent > job.Began:
		f.Shown = r.LastEnd + step
	case isFirstJob, isBackdated && !isReplaced: // nothing can have been built from another version
	case isBackdated && wasBuilt: // an old build product, which must not look newer than its sources
	default:
		r.planEdit(f, job)

		// An older version that was restored with its time, as by mv or cp -p, must not make all the files that
		// were saved after it look edited too. In a repeated old job, they may be the sources of this one.
		f.Unordered = isBackdated && job.SentAt >= r.SentAt
	}
}

// followRestored keeps the order among the changed files if some were restored with old times. An unpacked release may
// have a new grammar, for example, and a generated parser with a later time that is just as old.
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
	keepOrder(later)
}

// isBackdated reports whether a changed file has a time from before the last job, so that nobody has just saved it.
func (r *Record) isBackdated(f *File) bool { return f.Sent < r.SentAt-maxRounding }

func (r *Record) planEdit(f *File, job *Job) {
	if f.Sent <= r.LastEnd || f.Sent > job.Began {
		f.Shown = r.LastEnd + step
	}
	if !f.IsDir { // the delivery of any result changes directories
		f.EditedAt = job.Began
	}
}

// isDeliveredAs reports whether f is this result. An edit would have a later time.
func (result Result) isDeliveredAs(f *File) bool {
	return f.Size == result.Size && f.Sent <= result.Delivered && f.Sent > result.Delivered-maxRounding
}

// keepOrder moves files later until each is newer than all files with an earlier uploaded time.
func keepOrder(files []*File) {
	slices.SortFunc(files, func(a, b *File) int { return cmp.Compare(a.Sent, b.Sent) })

	var ofEarlier, ofAll *File // the newest so far, of the files with an earlier uploaded time and of all files
	for i, f := range files {
		if i > 0 && f.Sent > files[i-1].Sent {
			ofEarlier = ofAll
		}
		if ofEarlier != nil && f.Shown <= ofEarlier.Shown {
			f.Shown = ofEarlier.Shown + step
		}
		if ofAll == nil || f.Shown > ofAll.Shown {
			ofAll = f
		}
	}
}
