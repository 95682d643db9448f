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
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/internal/filetimes"
	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/tree"
)

// If a worker may keep build products of a project between jobs, the project's files get the times that
// package filetimes chooses. In all other projects they keep the submitter's times, at no cost.

// maxTimePlans bounds the jobs whose plans stay in memory for their further tasks.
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

// timePlan lists the files of a job whose times differ from the uploaded ones. It is constant.
type timePlan struct {
	began  int64                // see filetimes.Job
	times  map[string]time.Time // by name
	byPart map[string]string    // a digest of these times, for the ID of each part that has any
}

// taskTimes connects one task to the record of its project. Its methods accept a nil receiver, which changes no time.
type taskTimes struct {
	plans  *timePlans
	caches *heldCaches
	a      *tasks.Attempt
	began  time.Time // by the clock of the disk; zero until it is needed or the program starts

	plan    *timePlan // nil: the worker kept nothing when the task began
	results map[string]filetimes.Result
}

type taskTimesKey struct{}

func taskTimesOf(ctx context.Context) *taskTimes {
	t, _ := ctx.Value(taskTimesKey{}).(*taskTimes)
	return t
}

// beginTimes plans the file times for an attempt, and returns the context that applies them. The caller calls
// end after the results were collected. Function calls keep the uploaded times.
func (c *Config) beginTimes(ctx context.Context, a *tasks.Attempt, caches *heldCaches) (_ context.Context, end func()) {
	if caches == nil || a.Task.Callee != nil {
		return ctx, func() {}
	}

	t := &taskTimes{plans: &caches.caches.times, caches: caches, a: a}
	t.begin(ctx)
	return context.WithValue(ctx, taskTimesKey{}, t), func() { t.end(context.WithoutCancel(ctx)) }
}

func (t *taskTimes) store() filetimes.Store { return filetimes.Store(t.caches.project.Dir()) }

// mayKeepProducts reports whether the task can write to a lasting place where a build directory may be. That is the real
// home directory, a mounted directory, or the project's own part of ~/.cache once a task has put something there.
func (t *taskTimes) mayKeepProducts() bool {
	if t.writesOutsideCaches() {
		return true
	}

	return slices.ContainsFunc(cachePlaces, func(place cachePlace) bool {
		return place.isCommon && hasOwnEntry(filepath.Join(t.caches.files(), place.name))
	})
}

func (t *taskTimes) writesOutsideCaches() bool { return t.a.Task.HostHome || len(t.a.Task.Mounts) > 0 }

// hasOwnEntry reports whether a directory contains anything but links, which lead to the caches that projects share.
func hasOwnEntry(dir string) bool {
	f, err := os.Open(dir + "/.") // with the dot, opening a pipe fails and does not block
	if err != nil {
		return false
	}
	defer f.Close()

	entries, _ := f.ReadDir(maxListedEntries)
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Type() != fs.ModeSymlink })
}

// begin sets t.plan if the task may keep products. It stays nil if the upload can't be read, which fails the task later.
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
	if t.plan = t.plans.plans[key]; t.plan == nil {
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
	t.store().NoteBegin(t.plan.began) // on a full disk, the record only gets less exact
}

// end records the task. If it was the first to keep something, its upload becomes the first entry of the record.
func (t *taskTimes) end(ctx context.Context) {
	if t.plan == nil && !t.began.IsZero() {
		t.begin(ctx)
	}
	if t.plan == nil {
		return
	}

	t.plans.mu.Lock()
	defer t.plans.mu.Unlock()
	t.store().NoteEnd(t.plan.began, t.now(), t.results)
}

// now returns the time that a new product would get. A file server has a clock of its own.
func (t *taskTimes) now() time.Time {
	root, err := os.OpenRoot(t.caches.project.Dir())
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

// noteStart is called just before the task's program starts.
func (t *taskTimes) noteStart(now time.Time) {
	if t != nil && t.began.IsZero() {
		t.began = now
	}
}

func (t *taskTimes) makePlan(ctx context.Context) (*timePlan, error) {
	record := t.store().Load(t.began)
	job := filetimes.Job{SentAt: t.a.Task.Project.SentAt.UnixNano(), Began: t.began.UnixNano()}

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

	record.Plan(job)
	if t.writesOutsideCaches() {
		t.keepEntry()
	}
	t.store().Save(record) // after an error, the next job compares with the older record, and so sees these edits again
	return newTimePlan(&job), nil
}

// keepEntry puts a directory among the project's caches. An entry without any is removed after its task, and the
// record with it, although the products are in the real home directory or a mounted one.
func (t *taskTimes) keepEntry() {
	files, err := os.OpenRoot(t.caches.files()) // tasks can write there
	if err != nil {
		return
	}
	defer files.Close()

	files.MkdirAll("times/recorded", 0o700) // after an error, the next job has the uploaded times
}

func idOfPart(part *tasks.Content) string {
	if part.Blob != "" {
		return part.Blob
	}
	return fmt.Sprintf("%x", sha256.Sum256(part.Inline))
}

// readFilesOfPart lists the files and directories of a part. Tools follow links, so the times of links don't matter.
func readFilesOfPart(ctx context.Context, a *tasks.Attempt, part *tasks.Content) (files []filetimes.File, _ error) {
	from, err := openContent(ctx, a, part, projectContents)
	if err != nil {
		return nil, err
	}
	defer from.Close()

	buffer := make([]byte, 64<<10)
	for r := tree.NewReaderOfSize(from, part.Len()); ctx.Err() == nil; {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			return files, nil
		case err != nil:
			return nil, err
		case note != "", e.Mode.Type() == fs.ModeSymlink:
			continue
		}

		sum := crc32.NewIEEE()
		if _, err := io.CopyBuffer(sum, r, buffer); err != nil {
			return nil, err
		}
		files = append(files, filetimes.File{Name: e.Name, Size: e.Size, Sum: sum.Sum32(), IsDir: e.Mode.IsDir(), Sent: e.ModTime.UnixNano()})
	}
	return nil, context.Cause(ctx)
}

func newTimePlan(job *filetimes.Job) *timePlan {
	plan := &timePlan{began: job.Began, times: map[string]time.Time{}, byPart: map[string]string{}}

	for _, part := range job.Parts {
		before := len(plan.times)
		digest := sha256.New()
		for _, f := range part.Files {
			if f.Shown != f.Sent {
				plan.times[f.Name] = time.Unix(0, f.Shown)
				fmt.Fprintf(digest, "%s\x00%d\x00", f.Name, f.Shown)
			}
		}

		if len(plan.times) > before {
			plan.byPart[part.ID] = fmt.Sprintf("%x", digest.Sum(nil))
		}
	}
	return plan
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

// versionOf returns a text that differs whenever the planned times of a part differ. It is empty if there are none.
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
