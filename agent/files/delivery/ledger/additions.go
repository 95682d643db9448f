package ledger

import (
	"encoding/json"

	"github.com/scagent/scagent/tasks"
)

// Addition tracks the progress of appending a task's output to a local file. It is needed because
// an append, unlike a rename, can't safely be repeated after a crash.
type Addition struct {
	Offset  int64 `json:"offset,omitempty"`  // the file's size just before the append
	Written int   `json:"written,omitempty"` // bytes that earlier tries have appended
	IsDone  bool  `json:"is_done,omitempty"`
}

func additionKey(task tasks.ID, path string) string { return keyOf("addition", task, path) }

// Addition returns the recorded progress of a task's append to the file at path, which must be
// absolute. hasBegun is false if nothing was recorded.
func (l *Ledger) Addition(task tasks.ID, path string) (a Addition, hasBegun bool) {
	text, found := l.find(task.Time(), additionKey(task, path))
	hasBegun = found && json.Unmarshal([]byte(text), &a) == nil
	return a, hasBegun
}

// RecordAddition stores the progress of an append. Call it before the append, and again afterwards
// with IsDone set. The first call syncs the record to disk before it returns.
func (l *Ledger) RecordAddition(task tasks.ID, path string, a Addition) error {
	text, _ := json.Marshal(a) // can't fail for numbers and a bool
	lines := []line{{time: task.Time(), Keys: []string{additionKey(task, path)}, Value: string(text)}}
	return write(l.remember(lines), !a.IsDone)
}
