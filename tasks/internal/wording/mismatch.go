package wording

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// Mismatch describes a worker, as in "draining" or "with fewer than 4 slots". It returns "" for the zero value.
func Mismatch(m tasks.Mismatch) string {
	if has := possession(m); has != "" {
		return "with " + has
	}
	return condition(m)
}

// Predicate is Mismatch with the verb for a number of workers, as in "is draining" or "have fewer than 4 slots".
func Predicate(m tasks.Mismatch, workers int) string {
	if has := possession(m); has != "" {
		return tasks.Plural(workers, "has ", "have ") + has
	}
	return tasks.Plural(workers, "is ", "are ") + condition(m)
}

// maxNamedWorkers bounds the names in the text of Counted.
const maxNamedWorkers = 5

// namedMismatches are those that need a change on the host.
var namedMismatches = []tasks.MismatchCode{tasks.MismatchTooOld, tasks.MismatchInterpreter, tasks.MismatchUntrusted}

// Counted says how many workers have a mismatch. It names those with one of namedMismatches.
func Counted(m tasks.Mismatch, workers []string) string {
	text := fmt.Sprintf("%d %s", len(workers), Predicate(m, len(workers)))
	if !slices.Contains(namedMismatches, m.Code) {
		return text
	}

	names := slices.Sorted(slices.Values(workers))
	if len(names) > maxNamedWorkers {
		names = append(names[:maxNamedWorkers], "…")
	}
	return text + " (" + strings.Join(names, ", ") + ")"
}

// possession returns the words after "the worker has", or "" if the mismatch is a condition.
func possession(m tasks.Mismatch) string {
	switch m.Code {
	case tasks.MismatchSlots:
		if m.Has != "" {
			return m.Has + " slots, the task takes " + m.Needs
		}
		return "fewer than " + m.Needs + " slots"
	case tasks.MismatchPolicy:
		return "a policy that forbids " + m.Needs
	case tasks.MismatchAmount:
		return "less than " + m.Needs
	}
	return ""
}

// condition returns the words after "the worker is".
func condition(m tasks.Mismatch) string {
	switch m.Code {
	case tasks.MismatchNotNamed:
		return "not named"
	case tasks.MismatchExcepted:
		return "excepted"
	case tasks.MismatchUnavailable:
		return "unavailable" + inParentheses(m.Detail)
	case tasks.MismatchDraining:
		return "draining"
	case tasks.MismatchUndescribed:
		return "not described yet (its details have not arrived)"
	case tasks.MismatchUntrusted:
		return "untrusted, with only a worker token"
	case tasks.MismatchTooOld:
		return "too old for " + m.Needs

	case tasks.MismatchKind:
		return "without kind " + m.Needs
	case tasks.MismatchPlatform:
		return "not running programs for " + m.Needs
	case tasks.MismatchFunction:
		return "without function " + strconv.Quote(m.Needs)
	case tasks.MismatchInterpreter:
		if m.Has != "" {
			return "without interpreter " + m.Needs + ", with only " + m.Has
		}
		return "without interpreter " + m.Needs
	case tasks.MismatchNoResource:
		return "without " + m.Needs

	case tasks.MismatchNoSetups:
		return "not running setups"
	case tasks.MismatchNoImages:
		return "not running images" + inParentheses(m.Detail)
	case tasks.MismatchOnlyImages:
		return "only running images (add -image)"
	case tasks.MismatchImagePlatform:
		return "on " + m.Has + " (the image is for " + m.Needs + ")"
	case tasks.MismatchNoMount:
		return "unable to mount " + m.Needs + inParentheses(m.Detail)
	}
	return m.Detail
}
