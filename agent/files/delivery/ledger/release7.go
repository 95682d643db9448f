package ledger

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
)

// release7 reads the earlier format of three ledgers, in the scagent directory of the
// user's cache directory:
//
//   - received/DAY: one task ID per line
//   - projects/HASH/delivered-TIME: one line of JSON per task, for the jobs submitted in one minute
//   - fetched/JOB/HASH: the fingerprints of a checkpoint in one directory, as JSON
type release7 struct {
	cache string // may be empty

	receivedTasks map[string]bool // nil until it has been read
	project       *projectLedger  // the most recently used project ledger
}

func (r *release7) received(task tasks.ID) bool {
	if r.receivedTasks == nil && r.cache != "" {
		r.receivedTasks = map[string]bool{}

		days, _ := os.ReadDir(filepath.Join(r.cache, "received"))
		for _, day := range days {
			readLines(filepath.Join(r.cache, "received", day.Name()), 0, func(id []byte) {
				r.receivedTasks[strings.TrimSpace(string(id))] = true
			})
		}
	}
	return r.receivedTasks[task.String()]
}

type projectLedger struct {
	top    string
	minute int64

	conflicts map[tasks.ID]string // the conflict, or "", for each delivered task
	failed    map[string]bool
}

func (r *release7) ledgerOf(p *tasks.Project) *projectLedger {
	minute := p.SentAt.Truncate(time.Minute).UnixNano()
	if l := r.project; l != nil && l.top == p.Path && l.minute == minute {
		return l
	}

	l := &projectLedger{top: p.Path, minute: minute, conflicts: map[tasks.ID]string{}, failed: map[string]bool{}}
	readLines(filepath.Join(projectdir.RecordDir(p.Path), fmt.Sprint("delivered-", minute)), 0, l.add)
	r.project = l
	return l
}

func (l *projectLedger) add(text []byte) {
	var delivered struct {
		Task        tasks.ID
		Conflict    string
		Provisional []string
	}
	if err := json.Unmarshal(text, &delivered); err != nil {
		return
	}

	l.conflicts[delivered.Task] = delivered.Conflict
	for _, key := range delivered.Provisional {
		l.failed[key] = true
	}
}

func (r *release7) applied(task tasks.ID, p *tasks.Project) (conflict string, found bool) {
	conflict, found = r.ledgerOf(p).conflicts[task]
	return conflict, found
}

func (r *release7) hasFailedFile(f FailedFile, p *tasks.Project) bool {
	return r.ledgerOf(p).failed[fmt.Sprintf("%d %q %q", f.Index, f.Name, f.Sum)]
}

func (r *release7) checkpoint(job tasks.ID, dir string) string {
	if r.cache == "" {
		return ""
	}

	text, _ := os.ReadFile(filepath.Join(r.cache, "fetched", job.String(), fmt.Sprintf("%x", sha256.Sum256([]byte(dir)))))
	return string(text)
}

func removeExpiredOfRelease7(cache string) {
	removeExpired(filepath.Join(cache, "received"))
	removeExpired(filepath.Join(cache, "fetched"))

	projects, _ := os.ReadDir(filepath.Join(cache, "projects"))
	for _, project := range projects {
		dir := filepath.Join(cache, "projects", project.Name())
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), "delivered-") {
				removeIfExpired(filepath.Join(dir, e.Name()))
			}
		}
	}
}
