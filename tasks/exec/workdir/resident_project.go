package workdir

import (
	"context"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// residentProject is the copy of a project in which a long-running process makes its calls. Each
// call's changes are returned to the submitter and then undone. The next call supplies the version
// of the project that it must see.
type residentProject struct {
	area     *area
	baseline *projectBaseline // of the current call
	state    projectState

	// ofLoad lists the changes that the process made while it was starting. They stay in place, and
	// are returned with the first successful call.
	ofLoad []changes.Change

	// ofPlace lists the changes from placing the current call's own inputs.
	ofPlace []changes.Change

	madeByLoad map[string]bool // true for the entries in ofLoad that were created
	waiting    []string        // the files that setAsideOpenFiles has renamed
}

// takeOver replaces d's baseline, which was recorded before the process started, with a current
// one. The differences go into p.ofLoad.
func (p *residentProject) takeOver(d *Dir, b *baseline) error {
	beforeLoad := d.baseline
	d.baseline = nil

	found, err := beforeLoad.compare()
	if err != nil {
		return err
	}
	for _, change := range found {
		beforeLoad.snapshot.Forget(change.Name)
	}

	if err := b.record(p.area, beforeLoad.snapshot); err != nil {
		return err
	}
	p.baseline = &projectBaseline{snapshot: p.area.snapshot, began: beforeLoad.began, isOfCall: true}

	for _, change := range found {
		if change.Kind == changes.Touched || path.Base(change.Name) == project.BytecodeCache {
			continue
		}

		p.ofLoad = append(p.ofLoad, change)
		if change.Kind != changes.Removed && p.baseline.hadDir(change.Name) {
			addEntry := func(name string, _ fs.DirEntry) {
				p.ofLoad = append(p.ofLoad, changes.Change{Name: name, Kind: changes.Created})
			}
			if err := walkBelow(p.area.storedRoot, change.Name, addEntry); err != nil {
				return err
			}
		}
	}

	p.madeByLoad = map[string]bool{}
	for _, change := range p.ofLoad {
		p.madeByLoad[change.Name] = change.Kind == changes.Created
	}
	return nil
}

// placeInProject implements Place for a call in a project. The call's baseline includes its own
// inputs, so they are returned only if it changes them.
func (r *Resident) placeInProject(ctx context.Context, a *execution.Attempt, inTree bool) (err error) {
	p := r.project
	if _, err := p.area.settle(); err != nil {
		return internal("work directory", err)
	}
	if err := r.place(ctx, a, inTree); err != nil {
		return err
	}

	isOfUser := func(name string) bool { return !opaque.IsPackageFile(name) }
	if slices.ContainsFunc(a.Task.Callee.OwnInputs, isOfUser) {
		p.ofPlace, err = p.area.settle()
	}
	if err == nil && p.ofLoad == nil {
		p.baseline.began, err = r.nowOnDisk()
	}

	if err != nil {
		return internal("work directory", err)
	}
	return nil
}

// nowOnDisk returns the current time by the file system's clock. It uses the scratch directory,
// which isn't watched for changes.
func (r *Resident) nowOnDisk() (time.Time, error) {
	scratch, err := r.dir.view.scratch.open()
	if err != nil {
		return time.Time{}, err
	}
	return changes.Now(scratch)
}

// results returns the changes to send back to the submitter.
func (p *residentProject) results() ([]changes.Change, error) {
	found, err := p.area.look()
	isOfCall := map[string]bool{}
	for _, change := range found {
		isOfCall[change.Name] = true
	}

	for _, change := range p.ofLoad {
		if !isOfCall[change.Name] {
			found = append(found, change)
		}
	}
	return slices.DeleteFunc(found, func(c changes.Change) bool { return opaque.IsPackageFile(c.Name) }), err
}

// collectChanges collects the changes that a call has made to its project.
func (r *Resident) collectChanges(ctx context.Context, a *execution.Attempt) (got Collected, err error) {
	p := r.project
	if p.baseline.found, err = p.results(); err != nil {
		return got, internal("find the changed files", err)
	}

	if len(p.baseline.found)+len(outputs.Collected(a.Task)) == 0 {
		return got, nil
	}
	return r.collect(ctx, forProject(a, true))
}

// collectProject collects a call's changes, and then its result file, if it wrote one.
func (r *Resident) collectProject(ctx context.Context, a *execution.Attempt) (Collected, error) {
	got, err := r.collectChanges(ctx, a)
	if err != nil {
		return got, err
	}

	plain := withoutProject(a)
	if len(r.project.baseline.found) > 0 {
		opaque.ForbidHold(plain.Task) // a lost value would be recomputed, which would repeat the changes
	}

	withValue := r.withResultFile(plain)
	if withValue == plain {
		return got, nil
	}

	value, err := r.collect(ctx, withValue)
	got.Files = append(got.Files, value.Files...)
	got.Temp = append(got.Temp, value.Temp...)
	return got, err
}

// withoutProject returns an attempt that neither gets nor returns the files of its project.
func withoutProject(a *execution.Attempt) *execution.Attempt {
	t := *a.Task
	t.Project = nil
	outputs.Clear(&t)

	plain := *a
	plain.Task = &t
	return &plain
}

// selectChanges makes c copy the entries that a call has made or changed.
func (p *residentProject) selectChanges(c *underlay) {
	for _, change := range p.baseline.found {
		switch {
		case change.Kind == changes.Removed:
		case p.baseline.hadDir(change.Name) && p.area.isRealDir(change.Name):
			c.addDir(change.Name)
		default:
			c.addMatch(change.Name)
		}
	}
}

// undoChanges removes the entries that a call has created or changed. UpdateProject later restores
// the ones that were uploaded.
func (r *Resident) undoChanges() error {
	p := r.project
	found, err := p.area.look()
	if err != nil {
		return err
	}

	found = append(found, p.ofPlace...)
	p.ofPlace = nil
	if len(found) == 0 {
		return nil
	}

	var unwanted []string
	for _, change := range found {
		sent, isSent := p.state.entries[change.Name]
		isOwnFile := change.Kind == changes.Changed && p.madeByLoad[change.Name] && !p.baseline.hadDir(change.Name)
		if change.Kind != changes.Created && !isOwnFile && !r.canRestore(change.Name) {
			return sharedFileChanged(change.Name)
		}

		if isSent {
			p.state.missing[change.Name] = true
		}
		if staysDir := isSent && sent.Mode.IsDir() && p.area.isRealDir(change.Name); !staysDir {
			unwanted = append(unwanted, change.Name)
		}
	}
	return process.AsUser(r.spec.User, func() error { return r.removeAll(unwanted) })
}

// canRestore reports whether an entry can be removed and written again: it must come from the
// project's parts, and must not be the process's working directory or one of its parents.
func (r *Resident) canRestore(name string) bool {
	_, isSent := r.project.state.entries[name]
	isInUse := strings.HasPrefix(r.dir.view.project.Start+"/", name+"/")
	return isSent && !isInUse && !r.dir.covered.covers(&filetree.Entry{Name: name})
}
