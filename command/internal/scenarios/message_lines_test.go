//go:build integration

package scenarios

import (
	"regexp"
	"strings"
)

// countMessages counts the lines of standard error, except for the hints that belong to the lines before them.
func countMessages(said string) int {
	return strings.Count(said, "\n") - strings.Count(said, "\nscagent: hint: ")
}

// hintsForOneFailure ends the messages of a list in which one task has failed, after withoutJobIDs.
const hintsForOneFailure = "scagent: hint: see the failure with: scagent status ID\nscagent: hint: rerun it with: scagent retry -wait ID\n"

var jobInHint = regexp.MustCompile(`(scagent (?:status|retry -wait)) \w{8}\n`)

// withoutJobIDs puts "ID" in place of the job in the hints after a failed list.
func withoutJobIDs(said string) string { return jobInHint.ReplaceAllString(said, "$1 ID\n") }
