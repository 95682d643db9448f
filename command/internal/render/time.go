package render

import (
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Duration returns the text of d without zeros at the end, such as 5m instead of 5m0s.
func Duration(d time.Duration) string { return lastZeros.ReplaceAllString(d.String(), "$1") }

var lastZeros = text.MustCompile(`([hm])(0m)?0s$`)

// Time formats a time; nil is empty.
func Time(t *api.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}
