package workdir

import (
	"context"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/internal/filetimes"
	"github.com/scagent/scagent/tasks/store/changes"
)

// projectBaseline is the state of a project before a program or a call starts.
type projectBaseline struct {
	snapshot *changes.Snapshot
	dir      string    // the directory that snapshot describes
	prefix   string    // the prefix of the project's files in snapshot
	began    time.Time // when it was recorded, by the file system's clock

	// For a function call, the collector sees only copies of the files and can't compare them
	// itself, so isOfCall is true and found lists the changes.
	isOfCall bool
	found    []changes.Change
}

// recordProject records the state of the project once all its files are in place. A cached
// directory already has a snapshot, which is reused if possible.
func (d *Dir) recordProject(ctx context.Context, p *tasks.Project) (*projectBaseline, error) {
	now, err := changes.Now(d.root)
	if err != nil {
		return nil, err
	}

	times := taskTimesOf(ctx)
	times.noteStart(now)

	hasNewTimes := false
	mayHaveFuture := !d.layout.isKept() || d.layout.dir.HasTimesAfter(now)
	if now.Before(p.SentAt) && mayHaveFuture {
		recent := now.Add(-time.Second) // leaves time for a million steps of rankStep
		latest := now
		if times.hasPlan() { // planned times must not become older than the last task's build products
			recent = now
			latest = now.Add(filetimes.MaxLead)
		}
		if hasNewTimes, err = moveIntoPast(d.root, recent, latest); err != nil {
			return nil, err
		}
	}
	if d.layout.isKept() && d.layout.dir.Snapshot() != nil && !hasNewTimes {
		return &projectBaseline{snapshot: d.layout.dir.Snapshot(), dir: d.base, prefix: d.view.Sub + "/", began: now}, nil
	}

	names := []string{"."}
	if err := walkBelow(d.root, ".", func(name string, _ fs.DirEntry) { names = append(names, name) }); err != nil {
		return nil, err
	}

	b := &projectBaseline{snapshot: changes.New(d.cfg.Projects.trustsTimes()), dir: d.path, began: now}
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

func (b *projectBaseline) time() time.Time { return b.began }

// compare returns the changes below the top of the project.
func (b *projectBaseline) compare() (inside []changes.Change, _ error) {
	if b.isOfCall {
		return b.found, nil
	}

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

func (b *projectBaseline) had(name string) bool { return b.snapshot.Has(b.prefix + name) }

func (b *projectBaseline) hadDir(name string) bool { return b.snapshot.IsDir(b.prefix + name) }
