// Package notes stores the notes that scagent adds to a task together with the user's metadata.
package notes

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// AllMetadata returns Metadata together with the Notes, as specs and JSON carry them. The caller must
// not modify the result.
func AllMetadata(t *tasks.Task) map[string]string { return taskmeta.Join(t.Metadata, t.Notes) }

// SetAllMetadata reverses AllMetadata, and takes over the map.
func SetAllMetadata(t *tasks.Task, all map[string]string) { t.Metadata, t.Notes = taskmeta.Split(all) }
