package inplace

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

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
func DeliveredRows(p *tasks.Project) (rows []string, _ error) {
	text, err := os.ReadFile(rowFile(p))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	for line := range strings.Lines(string(text)) {
		if row, err := strconv.Unquote(strings.TrimSpace(line)); err == nil { // a cut one is written again
			rows = append(rows, row)
		}
	}
	return rows, err
}

// ForgetRows is called when the job log has these rows, or begins again.
func ForgetRows(p *tasks.Project) { os.Remove(rowFile(p)) }

func storeRow(c *Changes) error {
	if c.JoblogRow == "" || c.HasFailed {
		return nil
	}
	return appendLine(rowFile(c.Project), strconv.Quote(c.JoblogRow)+"\n", c.needsSyncs())
}

// NoteRun records that a job has begun with Project.Joblog.
func NoteRun(p *tasks.Project) { sums.Store(rowFile(p)+".latest", p.SentAt.UnixNano()) }

// HasLaterRun reports whether another job has used Project.Joblog since p was sent. It may have done the same work.
func HasLaterRun(p *tasks.Project) bool {
	var latest int64
	sums.Load(rowFile(p)+".latest", &latest)
	return p.Joblog != "" && latest > p.SentAt.UnixNano()
}
