package workdir

import (
	"context"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/internal/filetimes"
	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/homecache"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// If a worker may keep build products of a project between jobs, the project's files get the times that
// package filetimes chooses. In all other projects they keep the submitter's times, at no cost.

// maxTimePlans limits the number of jobs whose plans are kept in memory for their remaining tasks.
const maxTimePlans = 8

// timePlans holds the plans of the latest jobs. The zero value is ready, and safe for concurrent use.
type timePlans struct {
	mu    sync.Mutex // also guards the files of all filetimes.Stores
	plans map[timePlanKey]*timePlan
}

type timePlanKey struct {
	store  filetimes.Store
	run    tasks.ID
	sentAt int64
}

// timePlan lists the files of a job that get a different modification time from the uploaded one.
// It never changes.
type timePlan struct {
	began  int64                // the job's filetimes.Job.Began
	due    time.Time            // when no edit is in the future any longer
	times  map[string]time.Time // by name
	byPart map[string]string    // maps the ID of each part with such files to a digest of their times
}

// taskTimes applies a project's planned file times to one task, and records that task for later
// plans. Its methods accept a nil receiver, which leaves all times unchanged.
type taskTimes struct {
	plans  *timePlans
	caches *homecache.Held
	a      *execution.Attempt
	began  time.Time // by the file system's clock; zero until it is needed or the program starts

	plan    *timePlan // nil if the worker had kept no build products when the task began
	results map[string]filetimes.Result

	outdatesBuild bool // see filetimes.Store.NoteOutdated
}

type taskTimesKey struct{}

func taskTimesOf(ctx context.Context) *taskTimes {
	t, _ := ctx.Value(taskTimesKey{}).(*taskTimes)
	return t
}

// beginTimes plans the file times for an attempt, and returns a context that carries the plan. The
// caller must call end after collecting the results. Function calls get no plan.
func (c *Config) beginTimes(ctx context.Context, a *execution.Attempt, caches *homecache.Held) (_ context.Context, end func()) {
	if caches == nil || a.Task.Callee != nil {
		return ctx, func() {}
	}

	t := &taskTimes{plans: &c.HomeCaches.times, caches: caches, a: a}
	t.begin(ctx)
	if t.plan != nil {
		t.plan.awaitDue(t.began)
	}
	return context.WithValue(ctx, taskTimesKey{}, t), func() { t.end(context.WithoutCancel(ctx)) }
}

func (t *taskTimes) store() filetimes.Store { return filetimes.Store(t.caches.Dir()) }

// mayKeepProducts reports whether the task can write to a persistent place that may contain a build
// directory. Such places are Project.CacheDirs, the real home directory, a mounted directory, and the
// project's own part of ~/.cache once a task has put something there.
func (t *taskTimes) mayKeepProducts() bool {
	if t.writesOutsideCaches() {
		return true
	}

	return slices.ContainsFunc(homecache.CommonDirs, func(name string) bool {
		return hasOwnEntry(filepath.Join(t.caches.Files(), name))
	})
}

func (t *taskTimes) writesOutsideCaches() bool {
	task := t.a.Task
	return task.HostHome || len(task.Mounts) > 0 || len(task.Project.CacheDirs) > 0
}

// hasOwnEntry reports whether a directory contains anything other than symbolic links. Links don't
// count, because they point to the caches that all projects share.
func hasOwnEntry(dir string) bool {
	f, err := os.Open(dir + "/.") // with the dot, opening a pipe fails and does not block
	if err != nil {
		return false
	}
	defer f.Close()

	entries, _ := f.ReadDir(maxListedEntries)
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Type() != fs.ModeSymlink })
}

// begin sets t.plan if the task may keep build products. If the upload can't be read, the plan
// stays nil, and the task fails later.
func (t *taskTimes) begin(ctx context.Context) {
	if !t.mayKeepProducts() {
		return
	}

	if t.began.IsZero() {
		t.began = t.now()
	}

	t.plans.mu.Lock()
	defer t.plans.mu.Unlock()

	key := timePlanKey{t.store(), t.a.Run, t.a.Task.Project.SentAt.UnixNano()}
	isAlone := len(t.a.Task.Project.CacheDirs) > 0 // another attempt's plan would predate the last build
	if t.plan = t.plans.plans[key]; t.plan == nil || isAlone {
		plan, err := t.makePlan(ctx)
		if err != nil {
			return
		}

		if t.plans.plans == nil || len(t.plans.plans) >= maxTimePlans {
			t.plans.plans = map[timePlanKey]*timePlan{}
		}
		t.plans.plans[key] = plan
		t.plan = plan
	}
	t.checkRecorded(t.store().NoteBegin(t.plan.began))
}

// end records that the task has ended. If it was the first task to keep build products, its upload
// becomes the first job in the record.
func (t *taskTimes) end(ctx context.Context) {
	if t.plan == nil && !t.began.IsZero() {
		t.begin(ctx)
	}
	if t.plan == nil {
		return
	}

	t.plans.mu.Lock()
	defer t.plans.mu.Unlock()
	t.checkRecorded(t.store().NoteEnd(t.plan.began, t.now(), t.results))
	if t.outdatesBuild {
		t.checkRecorded(t.store().NoteOutdated())
	}
}

// checkRecorded handles the result of a write to the record, which fails on a full disk. A build could
// then miss an edit, so the project's cache directories start empty.
func (t *taskTimes) checkRecorded(err error) {
	if err != nil {
		removeMark(t.caches, marksName)
	}
}

// now returns the modification time that a newly written file would get. It asks the file system,
// because a file server has its own clock.
func (t *taskTimes) now() time.Time {
	root, err := os.OpenRoot(t.caches.Dir())
	if err != nil {
		return time.Now()
	}
	defer root.Close()

	now, err := changes.Now(root)
	if err != nil {
		return time.Now()
	}
	return now
}

// noteStart records when the task began, unless that is already known. Call it just before the
// program starts.
func (t *taskTimes) noteStart(now time.Time) {
	if t != nil && t.began.IsZero() {
		t.began = now
	}
}

func (t *taskTimes) makePlan(ctx context.Context) (*timePlan, error) {
	record := t.store().Load(t.began)
	job := filetimes.Job{SentAt: t.a.Task.Project.SentAt.UnixNano(), Began: t.began.UnixNano()}
	job.WholeSeconds = runtime.GOOS == "darwin" || t.began.Nanosecond() == 0

	for _, content := range partsOf(t.a.Task) {
		part := filetimes.Part{ID: idOfPart(content)}

		if i := slices.IndexFunc(record.Parts, func(p filetimes.Part) bool { return p.ID == part.ID }); i >= 0 {
			part.Files = slices.Clone(record.Parts[i].Files)
		} else {
			var err error
			if part.Files, err = readFilesOfPart(ctx, t.a, content); err != nil {
				return nil, err
			}
		}
		job.Parts = append(job.Parts, part)
	}
	if loose := looseFilesOf(t.a.Task); len(loose) > 0 {
		job.Parts = append(job.Parts, describeLooseFiles(loose))
	}

	// This stays set, because a job without the directories may be the first to bring a change.
	if len(t.a.Task.Project.CacheDirs) > 0 {
		record.HasCacheDirs = true
	}

	record.Plan(job)
	if t.writesOutsideCaches() {
		t.keepEntry()
	}
	t.checkRecorded(t.store().Save(record))
	return newTimePlan(&job), nil
}

// keepEntry creates a directory in the project's cache entry, so that the entry isn't empty. An
// empty entry would be removed after its task, along with the record of file times, even though
// build products remain in the real home directory or a mounted one.
func (t *taskTimes) keepEntry() {
	files, err := os.OpenRoot(t.caches.Files()) // use a Root, because tasks can write there
	if err != nil {
		return
	}
	defer files.Close()

	files.MkdirAll("times/recorded", 0o700) // if this fails, the next job gets the uploaded times
}

func idOfPart(part *tasks.Content) string {
	if part.Blob != "" {
		return part.Blob
	}
	return fmt.Sprintf("%x", sha256.Sum256(part.Inline))
}

// checksums remembers the filetimes.File.Sum of files.
var checksums filetree.Memo[uint32]

// readFilesOfPart lists the files and directories of a part. Tools follow links, so the times of links don't matter.
func readFilesOfPart(ctx context.Context, a *execution.Attempt, part *tasks.Content) (files []filetimes.File, _ error) {
	from, err := openContent(ctx, a, part, projectContents)
	if err != nil {
		return nil, err
	}
	defer from.Close()

	buffer := make([]byte, 64<<10)
	for r := filetree.NewReaderOfSize(from, part.Len()); ctx.Err() == nil; {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			return files, nil
		case err != nil:
			return nil, err
		case note != "", e.Mode.Type() == fs.ModeSymlink:
			continue
		}

		sum, err := checksums.Of(r, "", func() (uint32, error) {
			sum := crc32.NewIEEE()
			_, err := io.CopyBuffer(sum, r, buffer)
			return sum.Sum32(), err
		})
		if err != nil {
			return nil, err
		}
		files = append(files, filetimes.File{Name: e.Name, Size: e.Size, Sum: sum, IsDir: e.Mode.IsDir(), Sent: e.ModTime.UnixNano()})
	}
	return nil, context.Cause(ctx)
}

func newTimePlan(job *filetimes.Job) *timePlan {
	plan := &timePlan{began: job.Began, times: map[string]time.Time{}, byPart: map[string]string{}}
	due := job.Began

	for _, part := range job.Parts {
		before := len(plan.times)
		digest := sha256.New()
		for _, f := range part.Files {
			if f.Shown != f.Sent {
				plan.times[f.Name] = time.Unix(0, f.Shown)
				fmt.Fprintf(digest, "%s\x00%d\x00", f.Name, f.Shown)
			}
			if lead := time.Duration(f.Shown - job.Began); lead > 0 && lead <= filetimes.MaxLead && f.Shown != f.Sent {
				due = max(due, f.Shown)
			}
		}

		if len(plan.times) > before {
			plan.byPart[part.ID] = fmt.Sprintf("%x", digest.Sum(nil))
		}
	}

	plan.due = time.Unix(0, due)
	return plan
}

// awaitDue waits until the edits are in the past, or make would warn of clock skew. now is by the
// file system's clock. Only a plan with filetimes.Job.WholeSeconds takes noticeable time.
func (p *timePlan) awaitDue(now time.Time) {
	time.Sleep(min(p.due.Sub(now), filetimes.MaxLead))
}

func (t *taskTimes) hasPlan() bool { return t != nil && t.plan != nil }

// of returns the time that an uploaded file has in the work directory.
func (t *taskTimes) of(name string, sent time.Time) time.Time {
	if !t.hasPlan() {
		return sent
	}
	if planned, found := t.plan.times[name]; found {
		return planned
	}
	return sent
}

// versionOf returns a string that changes whenever the planned times of a part's files change. It
// is empty if none of them has a planned time.
func (t *taskTimes) versionOf(part *tasks.Content) string {
	if !t.hasPlan() {
		return ""
	}
	return t.plan.byPart[idOfPart(part)]
}

// applyTo sets the planned times in the new list of a part, whose names begin with sub.
func (t *taskTimes) applyTo(list *laidout.List, sub string) {
	if !t.hasPlan() {
		return
	}

	for i := range list.Entries {
		e := &list.Entries[i]
		e.ModTime = t.of(strings.TrimPrefix(e.Name, sub+"/"), e.ModTime)
	}
}

// noteResult remembers a file that the task returns, and the time that it will have on the submitter's host.
func (t *taskTimes) noteResult(name string, info fs.FileInfo, delivered time.Time) {
	if t == nil || !info.Mode().IsRegular() {
		return
	}

	if t.results == nil {
		t.results = map[string]filetimes.Result{}
	}
	t.results[path.Clean(name)] = filetimes.Result{Size: info.Size(), Written: info.ModTime().UnixNano(), Delivered: delivered.UnixNano()}
}
