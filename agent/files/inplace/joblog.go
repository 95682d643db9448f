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

// A task's row is added to the job log when its output is printed, which may be long after its
// changes were applied. Each delivery therefore also stores the row in the cache. Otherwise,
// -resume could run the task again on its own result.
//
// Each row is stored in rowFile as a quoted string on its own line. If the task's files weren't
// synced yet, a line of JSON with their sizes precedes the row.

func rowFile(p *tasks.Project) string {
	sum := sha256.Sum256([]byte(p.Joblog))
	return filepath.Join(projectdir.RecordDir(p.Path), fmt.Sprintf("rows-%x", sum[:12]))
}

// DeliveredRows returns the job log rows of the tasks whose changes were applied to the project
// since the last ForgetRows. It syncs the files of those tasks before it returns.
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
				json.Unmarshal([]byte(line), &sizes) // a truncated line is ignored, and will be written again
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

// fileSizes maps the paths of a delivery's unsynced files to their sizes. It detects a power cut
// that kept the task's row but lost the contents of its files.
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

// areReached reports whether every file exists and has at least its recorded size.
func (s fileSizes) areReached() bool {
	for path, size := range s {
		if info, err := os.Lstat(path); err != nil || info.Size() < size {
			return false
		}
	}
	return true
}

// ForgetRows deletes the rows that DeliveredRows returns, along with UnprintedDir. Call it once the
// job log contains those rows, or when the log is started afresh.
func ForgetRows(p *tasks.Project) {
	os.Remove(rowFile(p))
	os.RemoveAll(UnprintedDir(p))
}

// UnprintedDir returns the directory in which a command may keep the output of delivered tasks that
// it hasn't printed yet. The directory may not exist.
func UnprintedDir(p *tasks.Project) string { return rowFile(p) + ".output" }

func storeRow(c *Changes, written []string) error {
	if c.JoblogRow == "" || c.HasFailed {
		return nil
	}

	entry := strconv.Quote(c.JoblogRow) + "\n"
	if !c.needsSyncs() {
		sizes, _ := json.Marshal(sizesOf(written)) // can't fail for strings and numbers
		entry = string(sizes) + "\n" + entry
	}
	return ledger.AppendLines(rowFile(c.Project), entry, c.needsSyncs())
}

// NoteRun records that the job for p has started using the job log p.Joblog, so that HasLaterRun
// can detect it.
func NoteRun(p *tasks.Project) { sums.Store(rowFile(p)+".latest", p.SentAt.UnixNano()) }

// HasLaterRun reports whether another job has used Project.Joblog since p was sent. It may have done the same work.
func HasLaterRun(p *tasks.Project) bool {
	var latest int64
	sums.Load(rowFile(p)+".latest", &latest)
	return p.Joblog != "" && latest > p.SentAt.UnixNano()
}
