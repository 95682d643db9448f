package inplace

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks"
)

// A job log gets the row of a task when its output is printed, which may be long after its changes have arrived. So each delivery
// also stores the row in the cache. Otherwise -resume would run the task on its own result.

func rowFile(p *tasks.Project) string {
	sum := sha256.Sum256([]byte(p.Joblog))
	return filepath.Join(projectdir.RecordDir(p.Path), fmt.Sprintf("rows-%x", sum[:12]))
}

// DeliveredRows returns the rows for Project.Joblog of the tasks that have changed the project since ForgetRows.
// Their files are on the disk when it returns.
func DeliveredRows(p *tasks.Project) (rows []string, _ error) {
	text, err := os.ReadFile(rowFile(p))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var unsynced []string
	for entry := range strings.SplitSeq(string(text), "\n\n") {
		var sizes fileSizes
		for line := range strings.Lines(entry) {
			row, err := strconv.Unquote(strings.TrimSpace(line))
			if err != nil {
				json.Unmarshal([]byte(line), &sizes) // a cut line is written again
				continue
			}

			if isWhole := sizes.areReached(); isWhole {
				rows = append(rows, row)
				unsynced = slices.AppendSeq(unsynced, maps.Keys(sizes))
			}
		}
	}
	return rows, ledger.SyncBelow(filepath.FromSlash(p.Path), unsynced)
}

// fileSizes has the new files of a delivery without syncs, by path. A power cut may keep its row and lose their contents.
type fileSizes map[string]int64

func sizesOf(paths []string) fileSizes {
	sizes := fileSizes{}
	for _, path := range paths {
		if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() {
			sizes[path] = info.Size()
		}
	}
	return sizes
}

// areReached reports whether no file is missing or shorter.
func (s fileSizes) areReached() bool {
	for path, size := range s {
		if info, err := os.Lstat(path); err != nil || info.Size() < size {
			return false
		}
	}
	return true
}

// ForgetRows is called when the job log has these rows, or begins again.
func ForgetRows(p *tasks.Project) {
	os.Remove(rowFile(p))
	os.RemoveAll(UnprintedDir(p))
}

// UnprintedDir returns the directory in which a command may keep the output that belongs to these rows. It need not exist.
func UnprintedDir(p *tasks.Project) string { return rowFile(p) + ".output" }

func storeRow(c *Changes, written []string) error {
	if c.JoblogRow == "" || c.HasFailed {
		return nil
	}

	entry := strconv.Quote(c.JoblogRow) + "\n"
	if !c.needsSyncs() {
		sizes, _ := json.Marshal(sizesOf(written)) // it has only texts and numbers
		entry = string(sizes) + "\n" + entry
	}
	return ledger.AppendLines(rowFile(c.Project), entry, c.needsSyncs())
}

// NoteRun records that a job has begun with Project.Joblog.
func NoteRun(p *tasks.Project) { sums.Store(rowFile(p)+".latest", p.SentAt.UnixNano()) }

// HasLaterRun reports whether another job has used Project.Joblog since p was sent. It may have done the same work.
func HasLaterRun(p *tasks.Project) bool {
	var latest int64
	sums.Load(rowFile(p)+".latest", &latest)
	return p.Joblog != "" && latest > p.SentAt.UnixNano()
}
