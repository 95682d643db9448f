package outside

import (
	"encoding/json"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// setList stores a list in a note. It does not change other copies of t.
func setList[T any](t *tasks.Task, key taskmeta.Key, list []T) {
	if len(list) == 0 && t.Notes[key] == "" {
		return
	}

	var text []byte
	if len(list) > 0 {
		text, _ = json.Marshal(list) // the types have only strings and numbers
	}
	t.Notes = t.Notes.WithOrWithout(key, string(text))
}

func listOf[T any](t *tasks.Task, key taskmeta.Key) []T {
	text := t.Notes[key]
	if text == "" || t.Project == nil {
		return nil
	}

	var list []T                        // declared late, because it escapes to the heap
	json.Unmarshal([]byte(text), &list) // only setList writes the note
	return list
}
