package ledger

import (
	"encoding/json"

	"github.com/scagent/scagent/tasks"
)

// Addition is the state of the bytes that a task adds to a file. Unlike a rename, an append cannot be repeated.
type Addition struct {
	Offset  int64 `json:"offset,omitempty"`  // the size of the file just before
	Written int   `json:"written,omitempty"` // bytes that earlier tries have appended
	IsDone  bool  `json:"is_done,omitempty"`
}

func additionKey(task tasks.ID, path string) string { return keyOf("addition", task, path) }

// Addition returns the addition of a task to the file with an absolute path.
func (l *Ledger) Addition(task tasks.ID, path string) (a Addition, hasBegun bool) {
	text, found := l.find(task.Time(), additionKey(task, path))
	hasBegun = found && json.Unmarshal([]byte(text), &a) == nil
	return a, hasBegun
}

// RecordAddition is called before and after an append. The first record is on the disk when it returns.
func (l *Ledger) RecordAddition(task tasks.ID, path string, a Addition) error {
	text, _ := json.Marshal(a) // it has only numbers
	lines := []line{{time: task.Time(), Keys: []string{additionKey(task, path)}, Value: string(text)}}
	return write(l.remember(lines), !a.IsDone)
}
