package wording

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Mismatch describes a worker in a short phrase, as in "draining" or "without a GPU". It returns "" for the zero value.
func Mismatch(m tasks.Mismatch) string {
	if has := possession(m); has != "" {
		return "with " + has
	}
	return condition(m)
}

// Predicate says the same as Mismatch with a verb that fits the number of workers, as in "is draining" or "have no GPU".
func Predicate(m tasks.Mismatch, workers int) string {
	has, doesNot := phrase.Plural(workers, "has ", "have "), phrase.Plural(workers, "doesn't ", "don't ")

	switch m.Code {
	case tasks.MismatchNotNamed:
		if m.Needs != "" {
			return phrase.Plural(workers, "isn't", "aren't") + " named " + m.Needs
		}
		return has + "a different name"
	case tasks.MismatchUndescribed:
		return phrase.Plural(workers, "hasn't reported its", "haven't reported their") + " details yet"
	case tasks.MismatchKind:
		return doesNot + "run " + m.Needs + " tasks"
	case tasks.MismatchPlatform:
		return "can't run binaries for " + m.Needs
	case tasks.MismatchFunction:
		return has + "no function " + strconv.Quote(m.Needs)
	case tasks.MismatchInterpreter:
		return has + "no " + m.Needs + otherVersions(m)
	case tasks.MismatchNoResource:
		if m.Needs == tasks.GPU {
			return has + "no GPU"
		}
		return has + "no resource " + strconv.Quote(m.Needs)
	case tasks.MismatchNoSetups:
		return doesNot + "run setups"
	case tasks.MismatchOnlyImages:
		return phrase.Plural(workers, "runs", "run") + " tasks only in images (add -image)"
	}

	if what := possession(m); what != "" {
		return has + what
	}
	return phrase.Plural(workers, "is ", "are ") + condition(m)
}

// requirement returns the words after "none of the workers", as in "has a GPU". It returns "" if
// the mismatch is better described by Predicate.
func requirement(m tasks.Mismatch) string {
	switch m.Code {
	case tasks.MismatchNotNamed:
		return "is named " + m.Needs
	case tasks.MismatchUndescribed:
		return "has reported its details yet"
	case tasks.MismatchKind:
		return "runs " + m.Needs + " tasks"
	case tasks.MismatchPlatform:
		return "can run binaries for " + m.Needs
	case tasks.MismatchFunction:
		return "has the function " + strconv.Quote(m.Needs)
	case tasks.MismatchInterpreter:
		return "has " + m.Needs + otherVersions(m)
	case tasks.MismatchNoResource:
		return "has " + resource(m.Needs)
	case tasks.MismatchNoSetups:
		return "runs setups"
	case tasks.MismatchSlots:
		return "has " + slots(m.Needs)
	case tasks.MismatchAmount:
		return "has " + amount(m.Needs)
	}
	return ""
}

// maxNamedWorkers is the maximum number of workers that a message lists by name.
const maxNamedWorkers = 5

// namedMismatches are the mismatches that need a change on the worker's host, so messages list the
// affected workers by name.
var namedMismatches = []tasks.MismatchCode{tasks.MismatchTooOld, tasks.MismatchInterpreter, tasks.MismatchUntrusted}

// Counted says how many workers have the mismatch m, as in "2 have no GPU". If m is one of
// namedMismatches, it also lists their names.
func Counted(m tasks.Mismatch, workers []string) string {
	return fmt.Sprintf("%d %s%s", len(workers), Predicate(m, len(workers)), namesToFix(m, workers))
}

// Shared describes a mismatch that all workers of the pool have, as in "none of the 3 workers has a
// GPU".
func Shared(m tasks.Mismatch, workers []string) string {
	n := len(workers)
	if required := requirement(m); required != "" && n > 1 {
		return NoneOf(n, "worker") + " " + required + namesToFix(m, workers)
	}
	if m.Code == tasks.MismatchNoImages && n > 1 { // "all are not" would be ambiguous
		return NoneOf(n, "worker") + " matches: " + Counted(m, workers)
	}
	return allOf(n, "worker") + " " + Predicate(m, n) + namesToFix(m, workers)
}

// NoneOf returns a subject such as "none of the 3 workers". n is at least 2.
func NoneOf(n int, noun string) string {
	if n == 2 {
		return "neither " + noun
	}
	return fmt.Sprintf("none of the %d %ss", n, noun)
}

// allOf returns a subject such as "the only worker" or "all 3 workers".
func allOf(n int, noun string) string {
	switch n {
	case 1:
		return "the only " + noun
	case 2:
		return "both " + noun + "s"
	}
	return fmt.Sprintf("all %d %ss", n, noun)
}

// namesToFix lists the workers in parentheses if m is one of namedMismatches.
func namesToFix(m tasks.Mismatch, workers []string) string {
	if !slices.Contains(namedMismatches, m.Code) {
		return ""
	}

	names := slices.Sorted(slices.Values(workers))
	if len(names) > maxNamedWorkers {
		names = append(names[:maxNamedWorkers], "…")
	}
	return inParentheses(strings.Join(names, ", "))
}

// NoMatch returns an error with the formatted message. It wraps tasks.ErrNoMatch, but omits that
// error's text, which would only repeat the message.
func NoMatch(format string, args ...any) error { return noMatch(fmt.Sprintf(format, args...)) }

type noMatch string

func (e noMatch) Error() string { return string(e) }
func (e noMatch) Unwrap() error { return tasks.ErrNoMatch }

// possession describes a mismatch of slots, policy or amount in words that can follow "the worker
// has". It returns "" for any other mismatch.
func possession(m tasks.Mismatch) string {
	switch m.Code {
	case tasks.MismatchSlots:
		if m.Has != "" {
			return "only " + slots(m.Has) + ", but the task needs " + m.Needs
		}
		return "fewer than " + slots(m.Needs)
	case tasks.MismatchPolicy:
		return "a policy that forbids " + m.Needs
	case tasks.MismatchAmount:
		if strings.HasPrefix(m.Needs, tasks.GPU+"=") {
			return "fewer than " + amount(m.Needs)
		}
		return "less than " + amount(m.Needs)
	}
	return ""
}

func slots(n string) string {
	if n == "1" {
		return "1 slot"
	}
	return n + " slots"
}

func resource(name string) string {
	if name == tasks.GPU {
		return "a GPU"
	}
	return "the resource " + strconv.Quote(name)
}

// amount puts a need such as gpu=2 or memory=8GB into words. User-defined resources are returned
// unchanged.
func amount(need string) string {
	switch name, n, _ := strings.Cut(need, "="); name {
	case tasks.GPU:
		return n + " GPUs" // always plural, because a worker with no GPU gets MismatchNoResource
	case tasks.Memory:
		return n + " of memory"
	}
	return need
}

// otherVersions lists the versions that a worker has instead of the interpreter that it lacks.
func otherVersions(m tasks.Mismatch) string {
	if m.Has == "" {
		return ""
	}
	return ", only " + m.Has
}

// condition returns the words after "the worker is".
func condition(m tasks.Mismatch) string {
	switch m.Code {
	case tasks.MismatchNotNamed:
		return "not among the named workers"
	case tasks.MismatchExcepted:
		return "excluded by -except"
	case tasks.MismatchUnavailable:
		return "unavailable" + inParentheses(m.Detail)
	case tasks.MismatchDraining:
		return "draining"
	case tasks.MismatchUndescribed:
		return "yet to report its details"
	case tasks.MismatchUntrusted:
		return "untrusted, with only a worker token" + inParentheses(m.Detail)
	case tasks.MismatchTooOld:
		return "too old for " + m.Needs

	case tasks.MismatchKind:
		return "not set up for " + m.Needs + " tasks"
	case tasks.MismatchPlatform:
		return "unable to run binaries for " + m.Needs
	case tasks.MismatchFunction:
		return "without the function " + strconv.Quote(m.Needs)
	case tasks.MismatchInterpreter:
		if m.Has != "" {
			return "without " + m.Needs + " (it has " + m.Has + ")"
		}
		return "without " + m.Needs
	case tasks.MismatchNoResource:
		return "without " + resource(m.Needs)

	case tasks.MismatchNoSetups:
		return "unable to run setups"
	case tasks.MismatchNoImages:
		return "not running images" + inParentheses(m.Detail)
	case tasks.MismatchOnlyImages:
		return "restricted to images (add -image)"
	case tasks.MismatchImagePlatform:
		return "on " + m.Has + " (the image is for " + m.Needs + ")"
	case tasks.MismatchNoMount:
		return "unable to mount " + m.Needs + inParentheses(strings.ReplaceAll(m.Detail, "; hint: ", ": "))
	}
	return m.Detail
}
