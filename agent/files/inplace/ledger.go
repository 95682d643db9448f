package inplace

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
)

// ledgerRetention is how long a ledger stays after its last line.
const ledgerRetention = 90 * 24 * time.Hour

// ledger is a file with a line of JSON for each delivered task. There is one for each minute in which a project was sent.
type ledger struct {
	path   string
	offset int64 // of the first unread line

	lines       map[tasks.ID]ledgerLine
	provisional map[string]bool
}

type ledgerLine struct {
	Task     tasks.ID `json:"task"`
	Conflict string   `json:"conflict,omitempty"`

	// Provisional has the files of a failed task, see provisionalKey.
	Provisional []string `json:"provisional,omitempty"`
}

func (l ledgerLine) err() error {
	if l.Conflict == "" {
		return nil
	}
	return &ConflictError{l.Conflict}
}

// provisionalKey names a version of a file that the retry of a task may replace.
func provisionalKey(index int, name, sum string) string {
	return fmt.Sprintf("%d %q %q", index, name, sum)
}

const ledgerPrefix = "delivered-"

func newLedger(p *tasks.Project) ledger {
	return ledger{
		path:        filepath.Join(projectdir.RecordDir(p.Path), fmt.Sprint(ledgerPrefix, p.SentAt.Truncate(time.Minute).UnixNano())),
		lines:       map[tasks.ID]ledgerLine{},
		provisional: map[string]bool{},
	}
}

// find also sees the lines that other commands have added.
func (l *ledger) find(task tasks.ID) (_ ledgerLine, found bool) {
	l.readNewLines()
	line, found := l.lines[task]
	return line, found
}

func (l *ledger) readNewLines() {
	f, err := os.Open(l.path)
	if err != nil {
		return
	}
	defer f.Close()

	for r := bufio.NewReader(io.NewSectionReader(f, l.offset, math.MaxInt64-l.offset)); ; {
		text, err := r.ReadBytes('\n')
		if err != nil {
			return
		}
		l.offset += int64(len(text))

		var line ledgerLine
		if err := json.Unmarshal(text, &line); err == nil {
			l.lines[line.Task] = line
		}
		for _, key := range line.Provisional {
			l.provisional[key] = true
		}
	}
}

func (l *ledger) add(line ledgerLine) error {
	text, _ := json.Marshal(line) // it has only texts
	if err := appendLine(l.path, string(text)+"\n", false); err != nil {
		return err
	}

	if isFirst := l.offset == 0; isFirst {
		l.removeOldLedgers()
	}
	return nil
}

func (l *ledger) removeOldLedgers() {
	dir := filepath.Dir(l.path)
	entries, _ := os.ReadDir(dir)

	for _, e := range entries { // the oldest come first
		info, err := e.Info()
		if err != nil || !strings.HasPrefix(e.Name(), ledgerPrefix) || time.Since(info.ModTime()) < ledgerRetention {
			return
		}
		os.Remove(filepath.Join(dir, e.Name()))
	}
}

// appendLine adds a line to a file in the cache. An empty line precedes it, which ends one that a full disk has cut.
func appendLine(path, line string, durably bool) error {
	f, err := openRecordFile(path)
	if err != nil {
		return err
	}

	_, err = f.WriteString("\n" + line)
	if err == nil && durably {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

func openRecordFile(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
}
