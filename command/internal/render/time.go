package render

import (
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Duration returns the text of d without zeros at the end, such as 5m instead of 5m0s.
func Duration(d time.Duration) string { return lastZeros.ReplaceAllString(d.String(), "$1") }

var lastZeros = text.MustCompile(`([hm])(0m)?0s$`)

// Time formats t as RFC 3339 in UTC. It returns "" if t is nil or zero.
func Time(t *api.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}
