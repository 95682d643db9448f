package schedule

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
)

// A lone task with tasks.Project.CacheDirs prefers the worker that ran the last such task. The
// submitter's host doesn't count, or one build while the desktop was off would keep all later ones there.

// maxCacheDirHosts bounds the number of projects for which that worker is remembered.
const maxCacheDirHosts = 1024

// cacheDirsOf identifies the cache directories of t. It is "" if t has none.
func cacheDirsOf(t *tasks.Task) string {
	if t.Project == nil || len(t.Project.CacheDirs) == 0 {
		return ""
	}
	return fmt.Sprintf("%q %q %q", t.Owner, t.Project.Path, t.Project.CacheDirs)
}

// preferCacheDirs returns the one among others that has the cache directories of t, if it can start t
// at once. Otherwise it returns picked.
func (s *Scheduler) preferCacheDirs(t *Task, picked *Worker, others []*Worker) *Worker {
	host, isKnown := s.cacheDirHosts[t.Class.key.cacheDirs]
	for _, w := range others {
		if isKnown && w.ID == host && s.canReplace(w, picked, t) {
			return w
		}
	}
	return picked
}

func (s *Scheduler) noteCacheDirs(t *Task, w *Worker) {
	c := t.Class
	if c.key.cacheDirs == "" || c.isSubmitter(w) {
		return
	}

	if s.cacheDirHosts == nil || len(s.cacheDirHosts) >= maxCacheDirHosts {
		s.cacheDirHosts = map[string]string{}
	}
	s.cacheDirHosts[c.key.cacheDirs] = w.ID
}
