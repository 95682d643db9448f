package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/filetree"
)

func (j otherJobs) Files(ctx context.Context, id tasks.ID) ([]master.JobFile, error) {
	f := &jobFiles{contents: j.a.contents, service: j.a.service}
	err := f.addAllOfEnded(ctx, id)
	if errors.Is(err, blob.ErrDamaged) {
		err = fmt.Errorf("%w: %v", tasks.ErrBadTask, err)
	} else if errors.Is(err, blob.ErrNotFound) {
		gone := &api.Error{Code: api.CodeUnknownBlob, Message: "its files are gone"}
		err = fmt.Errorf("%w: %v; hint: run that job again", tasks.ErrBadTask, f.service.ExplainRemoval(ctx, id, gone))
	}
	return f.named(), err
}

// jobFiles copies an earlier job's output files to this node, as inputs for a later job. It holds
// their blobs so that they aren't removed.
type jobFiles struct {
	contents *content.Store
	service  *jobs.Service
	ofMap    bool
	tasks    []*taskFiles // only tasks with outputs
}

// taskFiles lists the output files of one task.
type taskFiles struct {
	index   int
	worker  string
	version *master.JobFileVersion
	basis   string
	doubt   string
	byPath  map[string]tasks.Input // keyed by the task's output path; each Name comes from filetree.ArrivalName
}

// named returns all files with their final names. If several tasks produced the same path, each
// file is put in a directory for its task.
func (f *jobFiles) named() []master.JobFile {
	makers := map[string]int{} // how many tasks produced each path
	onWorker := map[string]int{}
	for _, t := range f.tasks {
		onWorker[t.worker]++
		for path, in := range t.byPath {
			if !isDirectory(in) {
				makers[path]++
			}
		}
	}

	var files []master.JobFile
	for _, t := range f.tasks {
		dir := f.directory(t, onWorker[t.worker] > 1)
		collides := t.collisions(makers)
		for path, in := range t.byPath {
			if collides[path] {
				in.Name = dir + "/" + in.Name
			}

			file := master.JobFile{Input: in, Version: t.version, Basis: t.basis, Doubt: t.doubt}
			if in.Name != path {
				file.Given = path
			}
			files = append(files, file)
		}
	}
	return files
}

func isDirectory(in tasks.Input) bool { return fs.FileMode(in.Mode).IsDir() }

// collisions returns the paths of t that must go into the task's own directory. makers counts the
// tasks that produced each file. An empty directory is shared between tasks, unless another path
// below the same top-level directory collides.
func (t *taskFiles) collisions(makers map[string]int) map[string]bool {
	topOf := func(path string) string {
		top, _, _ := strings.Cut(path, "/")
		return top
	}

	collides := map[string]bool{}
	trees := map[string]bool{}
	for path := range t.byPath {
		if makers[path] > 1 {
			collides[path] = true
			trees[topOf(path)] = true
		}
	}

	for path, in := range t.byPath {
		if isDirectory(in) {
			collides[path] = makers[path] > 0 || trees[topOf(path)]
		}
	}
	return collides
}

// dropParents removes the entries for directories that aren't empty, because a worker creates those
// along with their contents.
func (t *taskFiles) dropParents() {
	for _, name := range slices.Collect(maps.Keys(t.byPath)) {
		for dir := path.Dir(name); dir != path.Dir(dir); dir = path.Dir(dir) {
			if isDirectory(t.byPath[dir]) {
				delete(t.byPath, dir)
			}
		}
	}
}

// directory returns the name of the directory for a task's colliding files. sharesWorker says that
// another task ran on a worker with the same name.
func (f *jobFiles) directory(t *taskFiles, sharesWorker bool) string {
	number := strconv.Itoa(t.index + 1)
	switch {
	case f.ofMap:
		return number
	case sharesWorker:
		return t.worker + "-" + number
	}
	return t.worker
}

// errRetriedMeanwhile makes the master wait for the job again, and then copy its files again.
var errRetriedMeanwhile = errors.New("it was retried while its files were being copied")

// addAllOfEnded adds the files of all tasks of an ended job. It returns errRetriedMeanwhile if the
// job is retried during the copy, because files would then be missing.
func (f *jobFiles) addAllOfEnded(ctx context.Context, id tasks.ID) error {
	before, err := f.service.Get(ctx, jobs.Job(id))
	if err != nil {
		return err
	}
	if err := f.addAll(ctx, id); err != nil {
		return err
	}

	after, err := f.service.Get(ctx, jobs.Job(id))
	if err != nil {
		return err
	}
	if before.Queued+before.Running > 0 || retriesOf(&before) != retriesOf(&after) {
		return errRetriedMeanwhile
	}
	return nil
}

// retriesOf returns how often a job was retried.
func retriesOf(job *api.RunOverview) int {
	if job.Retries == nil {
		return 0
	}
	return len(*job.Retries)
}

// addAll adds the files of all tasks of a job.
func (f *jobFiles) addAll(ctx context.Context, id tasks.ID) error {
	results, err := f.service.Follow(ctx, jobs.Job(id), jobs.FollowOptions{Past: true, Muted: true})
	if err != nil {
		return err
	}
	defer results.Close()
	f.ofMap = len(results.Submitted.Tasks) == 0

	for {
		e, err := results.Next(ctx)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}

		if e.Result == nil || len(e.Result.Outputs)+len(e.Result.Temp)+len(e.Result.TempDirs) == 0 {
			continue
		}
		if err := f.addTask(ctx, e.Index, e.Result); err != nil {
			return err
		}
	}
}

func (f *jobFiles) addTask(ctx context.Context, index int, t *api.TaskStatus) error {
	made := &taskFiles{index: index, worker: strings.ReplaceAll(t.Worker, "/", "_"), byPath: map[string]tasks.Input{}}
	made.doubt = notice.SourceOfDoubt(t)
	f.tasks = append(f.tasks, made)
	c := taskCopier{blobs: f.contents.Blobs, service: f.service, task: t, origin: t.Origin.Unescaped(), byPath: made.byPath}

	// A tree comes last, because it may have hard links to large files, which are outputs of their own.
	slices.SortFunc(t.Outputs, func(a, b api.OutputStatus) int { return strings.Compare(a.Type, b.Type) })
	for _, out := range t.Outputs {
		if err := c.addOutput(ctx, &out); err != nil {
			return fmt.Errorf("output %q: %w", out.Name, err)
		}
	}

	f.addTemp(made, t)
	made.dropParents()
	return nil
}

// taskCopier copies the output files of one task to this node, and holds their blobs so that they
// aren't removed.
type taskCopier struct {
	blobs   *blob.Store
	service *jobs.Service
	task    *api.TaskStatus
	origin  tasks.Origin           // the task's origin, unescaped
	byPath  map[string]tasks.Input // the same map as taskFiles.byPath
}

func (c *taskCopier) addOutput(ctx context.Context, out *api.OutputStatus) error {
	switch out.Type {
	case "":
		return c.addFile(ctx, out)
	case api.TypeSymlink:
		c.add(out.FullName(), tasks.Input{Mode: uint32(fs.ModeSymlink), Content: tasks.Content{Inline: out.ContentBase64}})
	case api.TypeDir:
		c.add(out.FullName(), tasks.Input{Mode: uint32(fs.ModeDir) | out.Mode})
	case api.TypeTree:
		return c.addTree(ctx, out)
	}
	return nil
}

// addFile adds a regular file that was returned by itself rather than inside a tree.
func (c *taskCopier) addFile(ctx context.Context, out *api.OutputStatus) error {
	in := tasks.Input{Mode: out.Mode, Content: tasks.Content{Blob: out.Blob, Size: out.Size}}
	if out.Blob != "" {
		if err := c.holdIntact(out.Blob); err == nil {
			c.add(out.FullName(), in)
			return nil
		}
	}

	content, err := c.open(ctx, out)
	if errors.Is(err, blob.ErrNotFound) && api.HasReuse(c.task) { // the later job may not need the file, or may reuse a result too
		c.add(out.FullName(), reuse.Absent(in))
		return nil
	}
	if err != nil {
		return err
	}
	defer content.Close()
	return c.copy(ctx, out.FullName(), in, content)
}

// holdIntact protects a blob from removal. It returns an error if this node lacks the blob, or if
// the blob doesn't match its hash.
func (c *taskCopier) holdIntact(hash string) error {
	f, _, err := c.blobs.Get(hash)
	if err != nil {
		return err
	}
	f.Close()
	return c.blobs.Hold(hash)
}

// addTree adds the entries of a tree.
func (c *taskCopier) addTree(ctx context.Context, out *api.OutputStatus) error {
	content, err := c.open(ctx, out)
	if err != nil {
		return err
	}
	defer content.Close()

	r := filetree.NewReader(content)
	for {
		e, note, err := r.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}

		if note != "" || e.Apart {
			continue
		}
		if err := c.addEntry(ctx, r, &e); err != nil {
			return err
		}
	}
}

// addEntry adds the current entry of a tree.
func (c *taskCopier) addEntry(ctx context.Context, r *filetree.Reader, e *filetree.Entry) error {
	in := tasks.Input{Mode: uint32(e.Mode), ModTime: e.ModTime}
	if !e.Mode.IsRegular() {
		in.Inline = []byte(e.Target)
		c.add(e.Name, in)
		return nil
	}
	if e.Same == "" {
		return c.copy(ctx, e.Name, in, r.File(e))
	}

	same, ok := c.byPath[e.Same]
	if !ok {
		return fmt.Errorf("%w: %.200q is a hard link to %.200q, which is not among the task's outputs", tasks.ErrBadTask, e.Name, e.Same)
	}
	c.blobs.Hold(same.Blob) // can't fail, because the blob is already held
	c.add(e.Name, same)
	return nil
}

// open returns the content of an output.
func (c *taskCopier) open(ctx context.Context, out *api.OutputStatus) (io.ReadCloser, error) {
	if out.Blob == "" {
		return io.NopCloser(bytes.NewReader(out.ContentBase64)), nil
	}
	return c.service.OpenFile(ctx, c.task.ID, out.Blob)
}

// copy stores the content of a file, and adds the file.
func (c *taskCopier) copy(ctx context.Context, path string, in tasks.Input, content io.Reader) (err error) {
	in.Blob, in.Size, err = c.blobs.Put(ctx, content, MaxBlobBytes, blob.PutOptions{Keep: blob.WhileHeld})
	if err != nil {
		return err
	}
	c.add(path, in)
	return nil
}

// add records a file. The caller must already hold its blob.
func (c *taskCopier) add(path string, in tasks.Input) {
	if earlier := c.byPath[path]; earlier.Blob != "" { // the result lists the path twice
		c.blobs.Release(earlier.Blob)
	}
	in.Name = filetree.ArrivalName(path, c.task.State, &c.origin)
	c.byPath[path] = in
}
