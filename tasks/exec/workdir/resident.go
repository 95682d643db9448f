package workdir

import (
	"cmp"
	"context"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// IsOwnInput reports whether the named input belongs to a single function call, as opposed to being
// shared by all calls.
func IsOwnInput(c *tasks.Callee, name string) bool {
	return slices.ContainsFunc(c.OwnInputs, func(own string) bool {
		rest, found := strings.CutPrefix(path.Clean(name), path.Clean(own))
		return found && (rest == "" || rest[0] == '/')
	})
}

// Has reports whether a program with the spec s will find a file or link of this name in the directory.
func (d *Dir) Has(s *process.Spec, name string) bool {
	layers := append([]string{d.base}, lowerLayers(s)...)
	return statInLayers(layers, filepath.Join(d.sub(), name)) != nil
}

// sub returns the path of the work directory in d.base.
func (d *Dir) sub() string { return filepath.Join(".", strings.TrimPrefix(d.path, d.base)) }

// lowerLayers returns the directories below the overlay of a spec, or nil.
func lowerLayers(s *process.Spec) []string {
	if s.Box == nil || s.Box.Overlay == nil {
		return nil
	}
	return s.Box.Overlay.Lower
}

// Resident is the work directory of a long-running process that serves many function calls, one at
// a time. For each call, the caller uses UpdateProject, Place, CollectInto and Reset, in that order.
//
// Because the process keeps running meanwhile, files are written and read with its user's
// permissions.
type Resident struct {
	dir  *Dir
	spec *process.Spec
	work *os.Root // the work directory, as the process sees it

	baseline  *baseline
	project   *residentProject // may be nil
	placed    placedInputs     // the current call's inputs
	spoiled   error            // the error from Reset in CleanForNextCall, which Reset returns again
	arguments argumentCopies
	unpacked  map[string]changes.Stamp // the files listed in opaque.UnpackedName, as they were unpacked
	linked    []io.Closer              // the cached files to which the current call has links

	call      *tasks.Task // the current call
	discarded string      // the call's first file that isn't an output, or that is outside its project
}

// Settle turns d into a Resident by recording the files that all calls share. A process with the
// spec s must already be running in d. The caller must close the result.
func (d *Dir) Settle(s *process.Spec) (*Resident, error) {
	d.caches.KeepNew()
	d.caches.LinkMixed()

	home := &area{stored: d.base, seen: d.base, lower: lowerLayers(s), arguments: argumentCopies{}}
	if home.lower != nil {
		home.seen = s.Box.Merged()
	}

	areas := []*area{home}
	if d.view != nil { // otherwise TMPDIR is inside
		tmp := d.Tmp()
		if s.Box != nil && s.Box.Image != nil {
			tmp = s.Box.Image.Tmp()
		}
		areas = append(areas, &area{stored: tmp, seen: tmp})
	}

	if d.baseline != nil {
		home.apart = d.sub()
	}

	b, err := newBaseline(areas, changes.TimesShowWrites(d.cfg.Root))
	if err != nil {
		return nil, internal("work directory", err)
	}

	work, err := home.seenRoot.OpenRoot(d.sub() + "/.") // with the dot, opening a pipe fails and does not block
	if err != nil {
		b.close()
		return nil, internal("work directory", err)
	}

	r := &Resident{dir: d, spec: s, work: work, baseline: b, arguments: home.arguments}
	if d.baseline == nil {
		home.discard = r.discard
		r.unpacked = r.readUnpacked()
		return r, nil
	}

	home.discard = func(name string) { r.discardFromHome(home.storedRoot, name) }
	r.project = &residentProject{area: &area{stored: d.path, seen: d.path, arguments: home.arguments}}
	if err := r.project.takeOver(d, b); err != nil {
		r.Close()
		return nil, internal("work directory", err)
	}
	return r, nil
}

// Close closes the files that r has open. It removes nothing.
func (r *Resident) Close() {
	r.releaseLinked()
	r.work.Close()
	r.baseline.close()
	if r.project != nil {
		r.project.area.close()
	}
}

// Place adds the inputs that belong to one call alone, as Dir.Place does. They replace any files
// with the same names. inTree must be true if some of them are in the task's tree.
func (r *Resident) Place(ctx context.Context, a *execution.Attempt, inTree bool) error {
	r.dir.layout.useAgain(ctx, a)

	if r.project != nil {
		return r.placeInProject(ctx, a, inTree)
	}
	return r.place(ctx, a, inTree)
}

func (r *Resident) place(ctx context.Context, a *execution.Attempt, inTree bool) error {
	r.placed = nil
	r.call = a.Task
	r.removeOtherArguments(a.Task)

	callee := a.Task.Callee
	if len(callee.OwnInputs) == 0 {
		return nil
	}

	t := *a.Task
	t.Inputs = slices.DeleteFunc(slices.Clone(t.Inputs), func(in tasks.Input) bool { return !IsOwnInput(callee, in.Name) })
	if !inTree {
		t.Tree = nil
	}

	present, err := r.placeArguments(ctx, a, t.Inputs)
	if err != nil {
		return err
	}
	t.Inputs = slices.DeleteFunc(t.Inputs, func(in tasks.Input) bool { return present[in.Name] })

	own := *a
	own.Task = &t
	if r.spec.User != nil {
		own.Open = openAsAgent(a.Open)
	}

	d := &Dir{root: r.work, cfg: &Config{}, ofCall: true}
	err = process.AsUser(r.spec.User, func() error {
		for _, name := range callee.OwnInputs {
			if !present[name] {
				r.work.Remove(filepath.FromSlash(name)) // the file is usually absent
			}
		}
		return d.Place(ctx, &own)
	})
	r.placed = d.placed
	if err == nil {
		r.noteCopies(t.Inputs)
	}
	return err
}

// opener is the type of execution.Attempt.Open.
type opener = func(context.Context, *tasks.Content) (io.ReadCloser, error)

// openAsAgent wraps open for use inside process.AsUser. The content is read on another goroutine, which has
// the agent's permissions.
func openAsAgent(open opener) opener {
	return func(ctx context.Context, c *tasks.Content) (io.ReadCloser, error) {
		var from io.ReadCloser
		var err error
		var opening sync.WaitGroup
		opening.Go(func() { from, err = open(ctx, c) })
		opening.Wait()
		if err != nil || filetree.IsTreeName(c.Blob) { // a tree opens its own files in the same way
			return from, err
		}

		r, w := io.Pipe()
		go func() {
			_, err := io.Copy(w, from)
			from.Close()
			w.CloseWithError(err)
		}()
		return r, nil
	}
}

// CollectInto adds a call's outputs to its outcome, as Dir.CollectInto does for a program. It
// copies the files instead of moving them, because the process may still have them open, and later
// calls need the shared ones.
func (r *Resident) CollectInto(ctx context.Context, a *execution.Attempt, out *tasks.Outcome) {
	if r.project != nil {
		kept := r.dir.keepChanges(ctx, a, out.Code, r.collectChanges)
		collectInto(ctx, a, out, r.collectProject)
		out.Outputs = append(out.Outputs, kept.Files...)
		out.Temp = append(out.Temp, kept.Temp...)

		if out.Code == tasks.OK {
			r.project.ofLoad = nil
		}
		return
	}

	if out.Code == tasks.OK {
		a = r.withResultFile(a)
	}
	collectInto(ctx, a, out, r.collect)
}

func (r *Resident) collect(ctx context.Context, a *execution.Attempt) (Collected, error) {
	copies, err := Create(r.dir.cfg.Root, a)
	if err != nil {
		return Collected{}, err
	}
	defer taskfs.RemoveAll(copies.path) // anything left is removed along with the root
	defer copies.Close()

	if err := r.copyOutputs(ctx, a.Task, copies); err != nil {
		return Collected{}, cmp.Or(context.Cause(ctx), internal("collect outputs", err))
	}

	// The collector needs to know where the files were, and which of them were inputs.
	copies.view = &view{View: View{Shown: r.dir.Shown()}}
	if v := r.dir.view; v != nil {
		copies.view.InputList = v.InputList
	}

	copies.placed = placedInputs{}
	maps.Copy(copies.placed, r.dir.placed)
	maps.Copy(copies.placed, r.placed)

	if a.Task.Project != nil {
		copies.view.View = View{Shown: r.dir.view.Shown, Sub: r.dir.view.Sub}
		copies.baseline = r.project.baseline
		copies.keeping = r.dir.keeping
		copies.beforeKeeping = r.dir.beforeKeeping
	}
	return copies.Collect(ctx, a)
}

// copyOutputs copies the files that match the outputs of a task to an empty directory.
func (r *Resident) copyOutputs(ctx context.Context, t *tasks.Task, to *Dir) error {
	root, err := to.open()
	if err != nil {
		return err
	}

	user := r.spec.User
	if user != nil {
		if err := to.Give(int(user.UID), int(user.GID)); err != nil {
			return err
		}
	}

	move := func(name string) error { return r.moveResultFile(name, to) }
	c := &underlay{ctx: ctx, to: root, user: user, patterns: outputs.Collected(t), move: move, skips: r.isAsUnpacked}
	if opaque.IsPackageFile(t.Callee.File) {
		c.omitted = t.Callee.File
	}
	if t.Project != nil {
		r.project.selectChanges(c)
	}
	return process.AsUser(user, func() error { return c.copyRoot(r.work) })
}

// Reset removes the files of a call. It returns an error if the call has changed a shared file, or left one that cannot be
// removed. The directory must not serve another call then.
func (r *Resident) Reset() error {
	defer r.releaseLinked()

	if r.spoiled != nil {
		return r.spoiled
	}
	if r.project != nil {
		if err := r.undoChanges(); err != nil {
			return err
		}
	}

	r.dir.caches.KeepNew()
	defer r.dir.caches.LinkMixed()
	return r.baseline.restore()
}

// CleanForNextCall resets the directory between two calls of a group that has no per-call inputs.
// It returns false if the group must end here, because the call has written a result file or
// changed the project, or because Reset failed.
func (r *Resident) CleanForNextCall() bool {
	if _, err := r.work.Lstat(opaque.ResultName); err == nil {
		return false
	}

	if r.HasChangedProject() {
		return false
	}

	r.spoiled = r.Reset()
	return r.spoiled == nil
}

// HasChangedProject reports whether the current call has changed the project, so that there are
// files to return to the submitter. It also returns true after an error.
func (r *Resident) HasChangedProject() bool {
	if r.project == nil {
		return false
	}

	found, err := r.project.results()
	return err != nil || len(found) > 0
}
