package workdir

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/homecache"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Each of Project.CacheDirs has its own cache entry, in which it is kept/NAME. It is renamed into the
// copy of the project after that copy's state was recorded, and renamed back before the task's
// changes are collected. So nothing reads it, and a task may delete it like any other directory.
//
// Such a directory is only safe to use with the record of file times that it was built with. That
// record is in the project's entry, which may be evicted first. So the project's entry also has a file
// kept/dirs/KEY, without which the directory starts empty. That mark is also removed after a build that
// had no chance to delete its unfinished files, which the next build would take for up to date.

const marksName = "dirs"

// cacheDir is one of Project.CacheDirs, held by one attempt.
type cacheDir struct {
	name string
	key  string
	hold *dircache.Hold
}

func (c cacheDir) files() string { return dircache.Kept(c.hold.Dir()) }

func (c cacheDir) mark() string { return path.Join(marksName, c.key) }

// move moves the directory from one root to the same place in another, whose parent must exist.
func (c cacheDir) move(from, to *os.Root) error {
	return taskfs.Move(from, path.Dir(c.name), to, path.Dir(c.name), path.Base(c.name))
}

type cacheDirsKey struct{}

// keysOfCacheDirs returns the cache key of each of the attempt's Project.CacheDirs.
func (c *Config) keysOfCacheDirs(a *execution.Attempt) (keys []string) {
	for _, name := range a.Task.Project.CacheDirs {
		keys = append(keys, fmt.Sprintf("%.16x", sha256.Sum256([]byte(c.keyOfCaches(a)+name))))
	}
	return keys
}

// withCacheDirs calls run once it is the attempt's turn with its cache directories, unless it
// postpones the attempt. The context of run carries the directories.
func (c *Config) withCacheDirs(ctx context.Context, a *execution.Attempt, run func(context.Context, *execution.Attempt) tasks.Outcome) tasks.Outcome {
	names := a.Task.Project.CacheDirs
	if len(names) == 0 {
		return run(ctx, a)
	}

	caches := heldCachesOf(ctx)
	if caches == nil {
		return tasks.Outcome{Code: tasks.Refused, Fault: tasks.FaultStart, Text: "this worker can't store a -cache-dir, because it runs Windows or can't write to its cache"}
	}

	keys := c.keysOfCacheDirs(a)
	endTurn, err := c.HomeCaches.turns.take(ctx, a, keys)
	if err != nil {
		return unready(ctx, err)
	}
	if endTurn == nil {
		return tasks.Outcome{}
	}

	// An attempt that is postponed for its path keeps its turn, or the next one could wait for that path forever.
	inTurn, keepsTurn := *a, false
	if a.Postpone != nil {
		inTurn.Postpone = func(p *execution.Postponement) {
			keepsTurn = true
			a.Postpone(&execution.Postponement{Step: p.Step, Ready: p.Ready, End: func() {
				p.End()
				endTurn()
			}})
		}
	}
	defer func() {
		if !keepsTurn {
			endTurn()
		}
	}()

	var dirs []cacheDir
	for i, name := range names {
		label := labelOfCaches(a.Task, path.Join(a.Task.Project.Path, name))
		hold, err := acquireEmpty(ctx, c.HomeCaches.projectDirs, keys[i], label)
		if err == nil {
			defer hold.Release()
			dirs = append(dirs, cacheDir{name: name, key: keys[i], hold: hold})
			err = tieToTimes(caches, dirs[i])
		}
		if err != nil {
			return unready(ctx, internal("-cache-dir "+name, err))
		}
	}
	return run(context.WithValue(ctx, cacheDirsKey{}, dirs), &inTurn)
}

// tieToTimes empties a directory that has lost its mark, and marks it.
func tieToTimes(h *homecache.Held, dir cacheDir) error {
	files, err := os.OpenRoot(h.Files()) // use a Root, because tasks can write there
	if err != nil {
		return err
	}
	defer files.Close()

	if _, err := files.Lstat(dir.mark()); err == nil {
		return nil
	}

	if err := taskfs.RemoveAll(filepath.Join(dir.files(), dir.name)); err != nil {
		return err
	}
	return files.MkdirAll(dir.mark(), 0o700)
}

// removeMark makes a cache directory start empty, or all those of the project if mark is marksName.
// It needs no free space.
func removeMark(h *homecache.Held, mark string) {
	if files, err := os.OpenRoot(h.Files()); err == nil {
		files.RemoveAll(mark)
		files.Close()
	}
}

// runWithCacheDirs calls run while the attempt's cache directories are in the project. Afterwards it
// copies the files in them that the task returns.
func (d *Dir) runWithCacheDirs(ctx context.Context, a *execution.Attempt, s *process.Spec, run func() tasks.Outcome) tasks.Outcome {
	t := a.Task
	dirs, _ := ctx.Value(cacheDirsKey{}).([]cacheDir)
	if len(dirs) == 0 || d.isOfSetup() {
		return run()
	}

	for i, dir := range dirs {
		if err := d.bringIn(dir); err != nil {
			d.putAway(dirs[:i])
			return unready(ctx, err)
		}
	}

	out, isTorn := runBuild(a, s, run)
	d.putAway(dirs)
	if isTorn {
		for _, dir := range dirs {
			removeMark(heldCachesOf(ctx), dir.mark())
		}
	}

	patterns, returnsAll := t.OutputsAlways, false
	if out.Code == tasks.OK || appliesAlways(t, out.Code) {
		patterns, returnsAll = outputs.Collected(t), len(t.Outputs) == 0
	}

	ctx = context.WithoutCancel(ctx)
	if !returnsAll {
		d.noteDroppedEdit(ctx, a, patterns, &out)
	}

	if err := d.copyMatches(ctx, dirs, patterns); err != nil && out.Code == tasks.OK {
		return process.Failure(ctx, internal("copy the outputs from a -cache-dir", err))
	}
	return out
}

// runBuild calls run, which starts the program of s. isTorn reports that the program may have left
// half-written files, because it got SIGKILL or ran out of disk space.
func runBuild(a *execution.Attempt, s *process.Spec, run func() tasks.Outcome) (out tasks.Outcome, isTorn bool) {
	s.GraceForGroup = true // the shell above make exits at once, and make needs time to clean up

	var wasKilled atomic.Bool
	other := s.BeforeSignal
	s.BeforeSignal = func(why process.SignalCause) {
		if why == process.Killing {
			wasKilled.Store(true)
		}
		if other != nil {
			other(why)
		}
	}

	out = run()
	if out.Code == tasks.OK {
		return out, false
	}

	if wasKilled.Load() || out.Signal == "SIGKILL" || out.Cause.Is(tasks.CauseOutOfMemory) {
		return out, true
	}
	return out, a.LackedSpace != nil && a.LackedSpace(&out)
}

// noteDroppedEdit handles a task that changed an uploaded file which isn't returned, as when a build
// generates a source. The cache directory now claims that the file is up to date, but the next job
// uploads the old version. So all files of that job must look edited.
func (d *Dir) noteDroppedEdit(ctx context.Context, a *execution.Attempt, returned []string, out *tasks.Outcome) {
	name, err := d.findDroppedEdit(ctx, a, returned)
	if name == "" && err == nil {
		return
	}

	taskTimesOf(ctx).outdatesBuild = true
	if name != "" && out.Code == tasks.OK && out.Text == "" {
		out.Text = fmt.Sprintf("the task changed %.80q, which isn't downloaded, so the next job will rebuild everything; "+
			"hint: name it with -out, or with -discard if no build reads it", name)
	}
}

func (d *Dir) findDroppedEdit(ctx context.Context, a *execution.Attempt, returned []string) (string, error) {
	found, err := d.baseline.compare()
	if err != nil {
		return "", err
	}

	var names []string
	for _, change := range found {
		name := change.Name
		isReturned := slices.ContainsFunc(returned, func(pattern string) bool { return filetree.Selects(pattern, name) })
		if change.Kind == changes.Changed && !isReturned && !isDiscarded(a.Task, name) && project.RepositoryOf(name) == "" {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return "", nil
	}

	sent, err := findSent(ctx, a, d.layout, names)
	for _, name := range names {
		if before := sent[name]; before != nil && before.Mode.IsRegular() {
			if sum, _ := filetree.SumAt(d.root, name, before.Mode); sum != before.Sum {
				return name, nil
			}
		}
	}
	return "", err
}

func (d *Dir) bringIn(dir cacheDir) error {
	if _, err := d.root.Lstat(dir.name); err == nil {
		return process.BadInput("-cache-dir %s is also an input, or is made by the setup; hint: use only one of them", dir.name)
	}

	stored, err := os.OpenRoot(dir.files())
	if err != nil {
		return internal("-cache-dir "+dir.name, err)
	}
	defer stored.Close()

	if _, err = stored.Lstat(dir.name); errors.Is(err, fs.ErrNotExist) {
		if err = stored.MkdirAll(dir.name, filetree.ParentMode); err == nil {
			stored.Chtimes(dir.name, time.Time{}, time.Unix(1, 0)) // or make would take it for up to date
			err = taskfs.GiveToUser(d.cfg.User, stored, dir.name)
		}
	}
	if err == nil {
		err = process.AsUser(d.cfg.User, func() error { return filetree.MkdirAll(d.root, path.Dir(dir.name)) })
	}
	if err == nil {
		err = dir.move(stored, d.root)
	}

	if err != nil {
		return internal("-cache-dir "+dir.name, err)
	}
	return nil
}

// putAway moves the directories back to their entries. Whatever can't be moved is removed, so that it
// isn't returned as a change, and the next task starts with an empty directory.
func (d *Dir) putAway(dirs []cacheDir) {
	for _, dir := range dirs {
		info, err := d.root.Lstat(dir.name)
		if err != nil {
			continue
		}

		if stored, err := os.OpenRoot(dir.files()); err == nil {
			if info.IsDir() {
				dir.move(d.root, stored)
			}
			stored.Close()
		}
		d.root.RemoveAll(dir.name)
	}

	for _, dir := range dirs {
		d.removeNewParents(dir.name)
	}
}

// removeNewParents removes the empty directories above name that the project didn't have.
func (d *Dir) removeNewParents(name string) {
	for dir := path.Dir(name); dir != "." && !d.baseline.had(dir); dir = path.Dir(dir) {
		if info, err := d.root.Lstat(dir); err == nil && info.IsDir() {
			d.root.Remove(dir) // fails if the task has left something there
		}
	}
}

// copyMatches copies the files that match the patterns from the cache entries to the project.
func (d *Dir) copyMatches(ctx context.Context, dirs []cacheDir, patterns []string) error {
	if len(patterns) == 0 {
		return nil
	}

	for _, dir := range dirs {
		c := &underlay{ctx: ctx, to: d.root, user: d.cfg.User, patterns: patterns}
		c.move = func(string) error { return errors.ErrUnsupported } // the next build needs the files too
		if err := c.copyFrom(dir.files()); err != nil {
			return err
		}
	}
	return nil
}
