package oldtext

import (
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// CompleteCause adds the facts that an outcome has only as sentences, in text or in c itself. It
// returns c, which may be nil, if there is nothing to add, and a copy otherwise.
func CompleteCause(c *tasks.Cause, text string) *tasks.Cause {
	if c == nil && text == "" {
		return nil
	}

	cause := c.OrZero()
	if cause.Omission == "" && strings.HasPrefix(text, "it has continued from a checkpoint that lacks files") {
		cause.Omission = phrase.EarlierResultsMissingText
	}
	if strings.Contains(cause.Omission, JoinedOutput) {
		cause.JoinedOutput = true
	}
	if cause.FailedOn == "" {
		addFailedWorkers(&cause, text)
	}
	if cause.ProjectPathReason == "" {
		addProjectPath(&cause)
	}

	if cause == c.OrZero() {
		return c
	}
	completed := cause // only outcomes that lack a field allocate a cause
	return &completed
}

// addFailedWorkers parses the text of an outcome that ends with phrase.NoWorkerLeftText.
func addFailedWorkers(c *tasks.Cause, text string) {
	const start = " (on "

	text, found := strings.CutSuffix(text, "; no other worker is left)")
	at := strings.LastIndex(text, start)
	if !found || at < 0 {
		return
	}

	c.PrepareError = text[:at]
	c.FailedOn, c.FailedOtherwiseOn, _ = strings.Cut(text[at+len(start):], "; with another error on ")
}

// addProjectPath parses c.NoProjectPath.
func addProjectPath(c *tasks.Cause) {
	c.ProjectPathReason = c.NoProjectPath

	reason, rest, _ := strings.Cut(c.NoProjectPath, `; "`)
	name, _, found := strings.Cut(rest, `" contains the path `)
	if !found {
		return
	}

	c.ProjectPathReason = reason
	c.ProjectPathFile = name
	if unquoted, err := strconv.Unquote(`"` + name + `"`); err == nil {
		c.ProjectPathFile = unquoted
	}
	c.ProjectPathExposed = strings.Contains(rest, "which this worker cannot protect")
}
