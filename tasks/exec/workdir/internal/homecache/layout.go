package homecache

import (
	"io/fs"
	"os"
	"path"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/laidout"
)

// Making and removing the links in HOME would be a third of a worker's cost for a short task. So
// they are part of a cached directory's plan, and are made again only if a task has changed them.

// Layout lists the links to caches that a cached directory contains.
type Layout struct {
	Entries []laidout.Entry   // a directory precedes its entries
	targets map[string]string // of the links, by name
}

// Layout returns the links for a HOME in which no setup or image has a say.
func (h *Held) Layout() (l Layout) {
	l.targets = map[string]string{}
	hasEntry := map[string]bool{".": true}

	var add func(e laidout.Entry)
	add = func(e laidout.Entry) {
		if hasEntry[e.Name] {
			return
		}
		hasEntry[e.Name] = true
		add(laidout.Entry{Name: path.Dir(e.Name), Mode: fs.ModeDir | 0o700})

		e.IsFixture = true
		e.ModTime = h.holders.started // without a time, each task would have to set it
		l.Entries = append(l.Entries, e)
	}

	for _, place := range cachePlaces {
		target := path.Join(h.Files(), place.name)
		l.targets[place.inHome] = target
		add(laidout.Entry{Name: place.inHome, Mode: fs.ModeSymlink, Content: laidout.ContentOf(&tasks.Content{Inline: []byte(target)})})
	}
	return l
}

// Complete makes the planned links that a cached directory lacks.
func (l *Layout) Complete(home *os.Root, lacks func(name string) bool) error {
	for _, e := range l.Entries {
		var err error
		switch {
		case !lacks(e.Name):
		case e.Mode.IsDir():
			err = home.Mkdir(e.Name, e.Mode.Perm())
		default:
			err = home.Symlink(l.targets[e.Name], e.Name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Unlock restores the modes of the planned directories in HOME, which a task may have made
// unreadable. If that fails, so does reading them.
func (l *Layout) Unlock(dir string) {
	home, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer home.Close()

	for _, e := range l.Entries {
		if info, err := home.Lstat(e.Name); err == nil && info.IsDir() && e.Mode.IsDir() {
			home.Chmod(e.Name, e.Mode.Perm())
		}
	}
}
