package delivery

import (
	"os"
	"path"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/store/tree"
)

// noteOldFiles says once if a returned directory has files here that the task's directory lacked. A later step would
// take them for results. Only the first task that returns a directory counts, because the others find its files.
func (d *outputs) noteOldFiles() {
	r := d.r
	if r.saidOldFiles || len(r.cfg.Only) > 0 {
		return
	}

	for _, f := range d.files {
		if !f.Mode.IsDir() || !f.isWanted || f.isPartial || r.returnedDirs[f.to.path] {
			continue
		}
		r.returnedDirs[f.to.path] = true

		if old := d.oldFilesIn(f); old.Count > 0 {
			r.saidOldFiles = true
			d.notes = append(d.notes, note.New(note.Kept, "%s still contains older files that the task didn't produce: %s; hint: remove them before the job, "+
				"or use -project instead of -out to apply removals too", f.to.path, old))
			return
		}
	}
}

// oldFilesIn returns the visible entries that a directory has only here.
func (d *outputs) oldFilesIn(dir *arrival) (old tree.NameList) {
	entries, _ := os.ReadDir(dir.to.path) // it is usually new
	for _, e := range entries {
		if d.byName[path.Join(dir.Name, e.Name())] == nil && !strings.HasPrefix(e.Name(), ".") {
			old.Add(e.Name())
		}
	}
	return old
}
