package project

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// findings are the notes that depend on a project's files.
var findings = []taskmeta.Key{taskmeta.PathStoredIn, taskmeta.BuiltOnWorker, taskmeta.OutsideDependencies}

// FindingsOf returns the notes of t that depend on its project's files. A retry that brings newer
// files passes them to SetFindings.
func FindingsOf(t *tasks.Task) map[string]string {
	found := map[string]string{}
	for _, key := range findings {
		if value := t.Notes[key]; value != "" {
			found[string(key)] = value
		}
	}
	return found
}

// SetFindings replaces the notes that FindingsOf returns. It does not change other copies of t.
func SetFindings(t *tasks.Task, found map[string]string) {
	for _, key := range findings {
		t.Notes = t.Notes.WithOrWithout(key, found[string(key)])
	}
}
