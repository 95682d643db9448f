package delivery

import (
	"os"
	"path"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// noteOldFiles warns, once per Receiver, if a directory that the task returned already contains
// local files that the task didn't produce. A later step could mistake them for results. Each
// directory is checked only for the first task that returns it, because later tasks would find that
// task's files there.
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

// oldFilesIn returns the entries of the local directory that the task didn't return, apart from
// hidden ones.
func (d *outputs) oldFilesIn(dir *arrival) (old filetree.NameList) {
	entries, _ := os.ReadDir(dir.to.path) // it usually doesn't exist yet
	for _, e := range entries {
		if d.byName[path.Join(dir.Name, e.Name())] == nil && !strings.HasPrefix(e.Name(), ".") {
			old.Add(e.Name())
		}
	}
	return old
}
