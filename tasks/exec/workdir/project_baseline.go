package workdir

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/changes"
)

// projectBaseline is the state of a project before a program or a call starts.
type projectBaseline interface {
	// compare returns the changes below the top of the project, sorted by name.
	compare() ([]changes.Change, error)

	had(name string) bool
	hadDir(name string) bool

	// time is by the clock of the disk.
	time() time.Time
}

// projectSnapshot is the projectBaseline of a program.
type projectSnapshot struct {
	snapshot *changes.Snapshot
	dir      string // of the snapshot
	prefix   string // of the project's names in the snapshot
	began    time.Time
}

// recordProject returns the baseline of a complete directory. A laid-out one has its snapshot already.
func (d *Dir) recordProject(p *tasks.Project) (projectBaseline, error) {
	now, err := changes.Now(d.root)
	if err != nil {
		return nil, err
	}

	hasNewTimes := false
	mayHaveFuture := !d.layout.isKept() || d.layout.dir.HasTimesAfter(now)
	if now.Before(p.SentAt) && mayHaveFuture {
		if hasNewTimes, err = moveIntoPast(d.root, now); err != nil {
			return nil, err
		}
	}
	if d.layout.isKept() && d.layout.dir.Snapshot() != nil && !hasNewTimes {
		return &projectSnapshot{snapshot: d.layout.dir.Snapshot(), dir: d.base, prefix: d.view.Sub + "/", began: now}, nil
	}

	names := []string{"."}
	if err := walkBelow(d.root, ".", func(name string, _ fs.DirEntry) { names = append(names, name) }); err != nil {
		return nil, err
	}

	b := &projectSnapshot{snapshot: changes.New(d.cfg.Projects.trustsTimes()), dir: d.path, began: now}
	return b, b.snapshot.Record(d.root, names)
}

// walkBelow calls do for each entry below a directory. Unlike package fs, it allows any bytes in names.
func walkBelow(root *os.Root, dir string, do func(name string, e fs.DirEntry)) error {
	entries, err := readDir(root, dir)
	for i := 0; err == nil && i < len(entries); i++ {
		name := path.Join(dir, entries[i].Name())
		do(name, entries[i])
		if entries[i].IsDir() {
			err = walkBelow(root, name, do)
		}
	}
	return err
}

func (b *projectSnapshot) time() time.Time { return b.began }

func (b *projectSnapshot) compare() (inside []changes.Change, _ error) {
	root, err := os.OpenRoot(b.dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()

	all, err := b.snapshot.Compare(root)
	for _, change := range all {
		if name, isInside := strings.CutPrefix(change.Name, b.prefix); isInside && name != "." {
			inside = append(inside, changes.Change{Name: name, Kind: change.Kind})
		}
	}
	return inside, err
}

func (b *projectSnapshot) had(name string) bool { return b.snapshot.Has(b.prefix + name) }

func (b *projectSnapshot) hadDir(name string) bool { return b.snapshot.IsDir(b.prefix + name) }
