package delivery

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// FollowedPlace is the key of tasks.Origin.Places for the -out-dir of a followed submit. No file has this name.
const FollowedPlace = "/followed"

// layout gives the tasks of a stored job their directories.
type layout struct {
	labels  *label.Workers
	several bool // the files of each task get a directory
}

func newLayout(s *api.Submitted) *layout {
	forEachWorker := s.Several && len(s.Tasks) > 0 && !s.InBatch
	return &layout{labels: label.NewWorkers(s), several: s.JobSeveral || forEachWorker}
}

// directory returns the directory of the task's worker, or "" unless the job is for several workers.
func (l *layout) directory(e *api.StreamEvent) string {
	if !l.several {
		return ""
	}
	return l.labels.Directory(e)
}

// allow returns the path here for one that the submitter has chosen. That of another host stays below the output directory.
func (r *Receiver) allow(at string) (string, error) {
	switch {
	case r.cfg.Job.IsFromHere, filepath.IsLocal(at):
		return at, nil
	case r.cfg.Purpose != decide.Program && !r.cfg.DirIsChosen:
		return "", fmt.Errorf("a result belongs in %s on the host that submitted the job; hint: fetch it on that host, or use -out-dir", printable.Text(at))
	}

	at = filepath.Join(string(filepath.Separator), strings.TrimPrefix(at, filepath.VolumeName(at))) // without any ..
	return at[1:], nil
}

// planOf returns the plan for the places that a result names.
func (r *Receiver) planOf(e *api.StreamEvent) (Plan, error) {
	t := e.Result
	origin := t.Origin.Unescaped() // an older agent sends none
	var places []Place
	sub := "" // for files without a place
	for name, at := range origin.Places {
		if name == FollowedPlace && r.cfg.Purpose.UsesFollowedPlace(r.cfg.DirIsChosen) {
			name = ""
		}
		if name == tasks.CheckpointPlace || name == TempPlace || name == FollowedPlace {
			continue
		}

		switch at, err := r.allow(at); {
		case err != nil:
			return Plan{}, err
		case name == "":
			sub = at
		case filepath.IsAbs(at):
			places = append(places, Place{Name: name, Here: at})
		default:
			places = append(places, Place{Name: name, Here: filepath.Join(r.cfg.Dir, at)})
		}
	}

	return Plan{Places: places, Sub: filepath.Join(sub, r.layout.directory(e)), Own: r.isOwnPlan(t)}, nil
}
