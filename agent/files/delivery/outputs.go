package delivery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/files/delivery/saved"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// outputs delivers the -out files of one task that has no project. It implements site.
type outputs struct {
	*stage
	plan Plan

	naming   tasks.Origin // its patterns decide which files of a failed task get a suffix
	patterns []string     // each file must match one of these; empty if they are unknown
	inputs   sentInputs
	paths    *pathFinder

	committed bool      // commit has run, so the download was complete
	latest    time.Time // no result may be newer; zero unless dateResults found files
	done      ledger.Delivery
	rights    local.Rights
	placed    local.Placed
	decided   note.Decided
	partial   string // the last path that was given filetree.FailedSuffix
}

func newOutputs(r *Receiver, t *api.TaskStatus, p Plan) *outputs {
	stored := t.Origin.Unescaped()
	if p.ValueFile != "" {
		p.Places = append(slices.Clip(p.Places), Place{Name: opaque.ResultName, Here: p.ValueFile})
	}

	d := &outputs{
		plan:     p,
		naming:   stored,
		patterns: slices.Concat(p.Outputs, p.Always, stored.Outputs, stored.OutputsAlways),
		inputs:   sentInputsOf(t, cmp.Or(p.Sent, stored.Sent)),
		paths:    newPathFinder(r.cfg.Dir),
	}
	d.stage = newStage(r, t, d)
	d.isTemp = p.isTemp
	d.done = ledger.Delivery{Task: idOf(t), SentAt: d.inputs.At}

	if p.Outputs != nil {
		d.naming.Outputs = p.Outputs
	}
	if p.Always != nil {
		d.naming.OutputsAlways = p.Always
	}
	return d
}

func (r *Receiver) deliverOutputs(ctx context.Context, t *api.TaskStatus, p Plan) ([]note.Note, error) {
	d := newOutputs(r, t, p)

	err := d.receive(ctx)
	if err == nil {
		d.noteOldFiles()
		d.commit()
	}
	d.finish()
	if err != nil {
		return nil, err
	}

	failed, err := d.report()
	d.record(err == nil)

	notes := slices.Concat(r.names.takeNotes(), d.paths.notes, d.notes, d.decided.Notes(d.binDir), d.bin().TakeNotes(), failed)
	if d.partial != "" {
		ending := "didn't finish"
		if t.State == tasks.StateFailed {
			ending = "failed"
		}
		notes = append(notes, note.New(note.Renamed, "the task %s, so its result may be incomplete, and was saved in %s", ending, d.partial))
	}
	return notes, err
}

func (d *outputs) record(isComplete bool) {
	isSuccess := d.task.State == tasks.StateDone && !hasProject(d.task)
	if d.bin().IsUsed() {
		d.r.ledger.UseProject(d.r.cfg.Dir)
	}

	d.done.IsWhole = isComplete && isSuccess && len(d.r.cfg.Only) == 0
	d.done.Destination = d.destination()
	d.done.Results = d.placed.Results(local.Paths{})
	d.r.ledger.Record(d.done)
}

// bin returns the place where replaced files are saved. All tasks of the Receiver share it.
func (d *outputs) bin() *saved.Bin {
	if d.r.bin == nil {
		d.r.bin = saved.NewBin(d.r.cfg.Dir, d.inputs.At)
	}
	return d.r.bin
}

func (d *outputs) binDir() string { return d.bin().Dir() }

func (d *outputs) admit(f *arrival) error {
	f.to, f.isPartial = d.destinationOf(f.Name, f.Mode.IsDir())

	if d.isValue(f) {
		f.isWanted = d.plan.ValueFile != ""
	} else if !d.wasAskedFor(f.Name) {
		return fmt.Errorf("%.200q: worker %s sent this file, but it matches none of the job's outputs", f.Name, d.task.Worker)
	}

	if f.Mode.IsDir() && f.Mode&0o200 == 0 { // an earlier delivery may have left it read-only
		d.paths.unlock(f.to)
	}
	return nil
}

// isValue reports whether f holds the return value of a function call, rather than an output file.
func (d *outputs) isValue(f *arrival) bool {
	return d.task.Kind.HasCallee() && f.Name == opaque.ResultName
}

// wasAskedFor reports whether one of the job's output patterns selects name. It returns true if the
// patterns are unknown.
func (d *outputs) wasAskedFor(name string) bool {
	asText := string([]rune(name)) // some stored patterns have their invalid UTF-8 replaced like this
	selects := func(pattern string) bool { return filetree.Selects(pattern, name) || filetree.Selects(pattern, asText) }
	return len(d.patterns) == 0 || slices.ContainsFunc(d.patterns, selects)
}

func (*outputs) hasAlready(*stage, *arrival) bool { return false }

func (d *outputs) dirNear(f *arrival) (string, error) {
	dir := f.to.parent()
	if !f.isWanted {
		dir = destination{path: d.paths.top}
	}

	nearest, err := d.paths.find(dir)
	return nearest.real, err
}
