// Package received remembers the tasks whose files the commands of this user have written. The agent does not know that: small files
// travel inside a result, and a command may be killed before it has written them.
//
// The user's cache directory has a file for each day, with the id of a task in each line. Errors are ignored, because a task
// without a line only has its files written once more.
package received

import (
	"bufio"
	"cmp"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// retention is how long a file stays.
const retention = 30 * 24 * time.Hour

func directory() (string, error) {
	cache, err := os.UserCacheDir()
	return filepath.Join(cache, "scagent", "received"), err
}

func nameOfDay(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// idOf returns the id that a result has in its own round.
func idOf(t *api.TaskStatus) tasks.ID { return cmp.Or(t.Retry, t.ID) }

// Add records that the files of a task were written, if it is a success with files.
func Add(t *api.TaskStatus) {
	if t.State != tasks.StateDone || len(t.Outputs) == 0 {
		return
	}

	f, err := openToday()
	if err != nil {
		return
	}
	defer f.Close()

	f.WriteString(idOf(t).String() + "\n")
}

// openToday opens the file of this day for appending. A new one replaces those that have expired.
func openToday() (*os.File, error) {
	dir, err := directory()
	if err != nil {
		return nil, err
	}

	path := filepath.Join(dir, nameOfDay(time.Now()))
	if f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0); err == nil {
		return f, nil
	}

	days, _ := os.ReadDir(dir)
	for _, day := range days {
		if day.Name() < nameOfDay(time.Now().Add(-retention)) {
			os.Remove(filepath.Join(dir, day.Name()))
		}
	}

	if err := os.MkdirAll(dir, 0o700); err != nil { // an id gives access to its job
		return nil, err
	}
	return os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
}

// Set has received tasks.
type Set map[tasks.ID]bool

// Has reports whether the files of a result were written.
func (s Set) Has(t *api.TaskStatus) bool { return s[idOf(t)] }

// Since returns the received tasks that are not older than a job.
func Since(job tasks.ID) Set {
	s := Set{}
	dir, err := directory()
	if err != nil {
		return s
	}

	first := nameOfDay(job.Time().Add(-24 * time.Hour)) // another clock has made the id
	days, _ := os.ReadDir(dir)
	for _, day := range days {
		if day.Name() >= first {
			s.read(filepath.Join(dir, day.Name()), job)
		}
	}
	return s
}

func (s Set) read(path string, job tasks.ID) {
	f, err := os.Open(path)
	if err != nil {
		return
	}
	defer f.Close()

	for lines := bufio.NewScanner(f); lines.Scan(); {
		if id, err := tasks.ParseID(lines.Text()); err == nil && id.CompareAge(job) >= 0 {
			s[id] = true
		}
	}
}
