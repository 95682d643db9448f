package delivery

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/label"
	taskoutputs "github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// FollowedPlace is the key in tasks.Origin.Places that holds the -out-dir of a job submitted in the
// foreground. It can't collide with a file name.
const FollowedPlace = "/followed"

// layout decides which subdirectory receives the files of each task of a stored job.
type layout struct {
	labels  *label.Workers
	several bool // the job is for several workers, so each gets its own directory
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

// allow checks a path that the job's submitter chose, and returns the path to use on this host. A
// path that leaves the output directory is moved below it if the user chose that directory or uses
// the Go API. Otherwise it is valid only on the host that submitted the job.
func (r *Receiver) allow(at string) (string, error) {
	isRedirected := r.cfg.DirIsChosen && !r.cfg.AsSubmitted

	switch {
	case filepath.IsLocal(at):
		return at, nil
	case r.cfg.Job.IsFromHere && (!isRedirected || isBelow(r.cfg.Dir, at)):
		return at, nil
	case r.cfg.Purpose != decide.Program && !r.cfg.DirIsChosen:
		return "", fmt.Errorf("a result belongs in %s on the host that submitted the job; hint: fetch it on that host, or use -out-dir", printable.Text(at))
	}

	at = filepath.Join(string(filepath.Separator), strings.TrimPrefix(at, filepath.VolumeName(at))) // drops any leading ..
	return at[1:], nil
}

// isBelow reports whether at, which is absolute or relative to dir, is dir or a path inside it.
func isBelow(dir, at string) bool {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return false
	}
	if !filepath.IsAbs(at) {
		at = filepath.Join(dir, at)
	}

	below, err := filepath.Rel(dir, at)
	return err == nil && filepath.IsLocal(below)
}

// planOf builds the Plan for a result from the paths recorded in its tasks.Origin.Places.
func (r *Receiver) planOf(e *api.StreamEvent) (Plan, error) {
	t := e.Result
	origin := t.Origin.Unescaped() // the Origin may be nil
	var places []Place
	sub := "" // becomes Plan.Sub
	for name, at := range origin.Places {
		if name == FollowedPlace && r.cfg.Purpose.UsesFollowedPlace(r.cfg.DirIsChosen) {
			name = ""
		}
		if name == taskoutputs.CheckpointPlace || name == TempPlace || name == FollowedPlace {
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
