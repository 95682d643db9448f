package delivery

import (
	"cmp"
	"context"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/tasks"
)

// FollowedPlace is the key of tasks.Origin.Places for the -out-dir of a followed submit. No file has this name.
const FollowedPlace = "/followed"

// Layout decides where the files of a job's tasks belong here.
type Layout struct {
	AsFollowed bool // FollowedPlace applies

	labels  *label.Workers
	several bool // the files of each task get a directory
	allow   func(at string) (string, error)
}

// NewLayout returns the layout of a job. allow returns the path here for a path that the submitter has chosen.
func NewLayout(s *api.Submitted, allow func(at string) (string, error)) *Layout {
	forEachWorker := s.Several && len(s.Tasks) > 0 && !s.InBatch
	return &Layout{labels: label.NewWorkers(s), several: s.JobSeveral || forEachWorker, allow: allow}
}

// Directory returns the directory of the task's worker, or "" unless the job is for several workers.
func (l *Layout) Directory(e *api.StreamEvent) string {
	if !l.several {
		return ""
	}
	return l.labels.Directory(e)
}

// Confine turns a path into one that stays below any directory.
func Confine(at string) string {
	if filepath.IsLocal(at) {
		return at
	}

	at = filepath.Join(string(filepath.Separator), strings.TrimPrefix(at, filepath.VolumeName(at))) // without any ..
	return at[1:]
}

// planOf returns the plan for the places that a result names.
func (w *ResultWriter) planOf(l *Layout, e *api.StreamEvent) (Plan, error) {
	t := e.Result
	origin := t.Origin.Unescaped() // an older agent sends none
	var places []Place
	sub := "" // for files without a place
	for name, at := range origin.Places {
		if name == FollowedPlace && l.AsFollowed {
			name = ""
		}
		if name == tasks.CheckpointPlace || name == TempPlace || name == FollowedPlace {
			continue
		}

		switch at, err := l.allow(at); {
		case err != nil:
			return Plan{}, err
		case name == "":
			sub = at
		case filepath.IsAbs(at):
			places = append(places, Place{Name: name, Here: at})
		default:
			places = append(places, Place{Name: name, Here: filepath.Join(w.Dir, at)})
		}
	}

	return Plan{Places: places, Sub: filepath.Join(sub, l.Directory(e)), Own: w.Owns(t)}, nil
}

// WriteResult is Write for the places that a result names.
func (w *ResultWriter) WriteResult(ctx context.Context, l *Layout, e *api.StreamEvent) (notes []string, err error) {
	plan, err := w.planOf(l, e)
	if err != nil {
		return nil, err
	}
	if w.JoblogRow != nil {
		plan.JoblogRow = w.JoblogRow(e)
	}

	notes, err = w.Write(ctx, e.Result, plan)
	tempNotes, tempErr := w.writeTemp(ctx, l, e)
	return append(notes, tempNotes...), cmp.Or(err, tempErr)
}

// Owns reports whether a task belongs to w.Owner.
func (w *ResultWriter) Owns(t *api.TaskStatus) bool {
	return t.Owner != "" && w.Owner.Owns(t.Owner, w.From)
}
