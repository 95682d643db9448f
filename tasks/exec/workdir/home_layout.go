package workdir

import (
	"io/fs"
	"os"
	"path"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/laidout"
)

// Making and removing the links in HOME would be a third of a worker's cost for a short task. So
// they are part of a cached directory's plan, and are made again only if a task has changed them.

// plannedHome lists the links to caches that a cached directory contains.
type plannedHome struct {
	entries []laidout.Entry   // a directory precedes its entries
	targets map[string]string // of the links, by name
}

// planHome returns the links for a task, which are none if a setup or an image has a say in HOME.
// held may be nil.
func planHome(held *heldCaches, t *tasks.Task, v *View) (h plannedHome) {
	if held == nil || t.HostHome || t.Image != nil || len(v.Below) > 0 || v.Sub == "" {
		return h
	}

	h.targets = map[string]string{}
	hasEntry := map[string]bool{".": true}

	var add func(e laidout.Entry)
	add = func(e laidout.Entry) {
		if hasEntry[e.Name] {
			return
		}
		hasEntry[e.Name] = true
		add(laidout.Entry{Name: path.Dir(e.Name), Mode: fs.ModeDir | 0o700})

		e.IsFixture = true
		e.ModTime = held.caches.started // without a time, each task would have to set it
		h.entries = append(h.entries, e)
	}

	for _, place := range cachePlaces {
		if place.appliesHere() {
			target := path.Join(held.files(), place.name)
			h.targets[place.inHome] = target
			add(laidout.Entry{Name: place.inHome, Mode: fs.ModeSymlink, Content: laidout.ContentOf(&tasks.Content{Inline: []byte(target)})})
		}
	}
	return h
}

// completeHome makes the planned links that a cached directory lacks.
func (l *layout) completeHome(home *os.Root) error {
	for _, e := range l.home.entries {
		var err error
		switch {
		case !l.dir.Lacks(e.Name):
		case e.Mode.IsDir():
			err = home.Mkdir(e.Name, e.Mode.Perm())
		default:
			err = home.Symlink(l.home.targets[e.Name], e.Name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// unlockHome restores the modes of the planned directories in HOME, which a task may have made
// unreadable. If that fails, so does reading them.
func (l *layout) unlockHome(dir string) {
	home, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer home.Close()

	for _, e := range l.home.entries {
		if info, err := home.Lstat(e.Name); err == nil && info.IsDir() && e.Mode.IsDir() {
			home.Chmod(e.Name, e.Mode.Perm())
		}
	}
}

// homeTargets returns the targets of the links that were laid out in HOME, by name.
func (l *layout) homeTargets() map[string]string {
	if !l.isKept() {
		return nil
	}
	return l.home.targets
}
