package main

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const skipListPath = "test/tools/again/skips.txt"

//go:embed skips.txt
var skipList string

func (r rule) allowsSkip(skip result) bool {
	hasReason := func(message string) bool { return strings.Contains(message, r.reason) }
	return r.names(skip) && slices.ContainsFunc(messages(skip.log), hasReason)
}

var messageLine = regexp.MustCompile(`(?m)^\s+\S+\.go:\d+: (\S.*)$`)

// messages returns the first line of each message in the log of a test.
func messages(log string) []string {
	var found []string
	for _, m := range messageLine.FindAllStringSubmatch(log, -1) {
		found = append(found, m[1])
	}
	return found
}

// checkSkips returns an error that has the missing line of the list for each skip that no rule allows.
func checkSkips(list string, skips []result) error {
	rules, err := parseRules(skipListPath, list)
	if err != nil {
		return err
	}

	var missing []string
	for _, skip := range skips {
		if slices.ContainsFunc(rules, func(r rule) bool { return r.allowsSkip(skip) }) {
			continue
		}

		reason := lastOf(messages(skip.log))
		if reason == "" {
			reason = "REASON (first give one to t.Skip)"
		}
		missing = append(missing, fmt.Sprintf("%s %s %s", skip.dir(), skip.test, reason))
	}

	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("tests were skipped; give them what they lack, or add these lines to %s:\n%s",
		skipListPath, strings.Join(missing, "\n"))
}
