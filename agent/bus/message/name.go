package message

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// MaxNameBytes is the maximum length of an event's name.
const MaxNameBytes = 128

// ErrBadName is returned for an invalid name of an event, or an invalid pattern.
var ErrBadName = errors.New("invalid event name")

var (
	isName    = text.MustCompile(`^[\w-]+(\.[\w-]+)*$`)
	isPattern = text.MustCompile(`^(([\w-]+|\*)(\.([\w-]+|\*))*(\.\*\*)?|\*\*)$`)
)

// CheckName returns an error if s is not a valid name for an event. A name has parts of
// letters, digits, _ and -, with dots between them.
func CheckName(s string) error {
	switch {
	case s == "" || len(s) > MaxNameBytes:
		return fmt.Errorf("%w: it's %d bytes long, expected 1 to %d", ErrBadName, len(s), MaxNameBytes)
	case !isName.MatchString(s):
		return fmt.Errorf("%w %q: expected letters, digits, _ and -, in parts separated by dots, such as build.done", ErrBadName, s)
	}
	return nil
}

// Pattern matches event names, whose parts are separated by dots. A * stands for any one part, and
// a final ** for one or more parts. For example, build.* matches build.done but not
// build.linux.done, build.** matches both, and neither matches build. The pattern ** matches every
// name.
type Pattern string

// ParsePattern checks a pattern.
func ParsePattern(s string) (Pattern, error) {
	switch {
	case len(s) <= MaxNameBytes && isPattern.MatchString(s):
		return Pattern(s), nil
	case strings.Contains(s, "*"):
		return "", fmt.Errorf("%w %q; hint: use * for one whole part, or ** at the end for one or more, as in build.* and build.**", ErrBadName, s)
	}
	return "", CheckName(s)
}

// Match reports whether p matches a name.
func (p Pattern) Match(name string) bool {
	pattern := string(p)
	for {
		if pattern == "**" {
			return true
		}

		want, restWant, moreWant := strings.Cut(pattern, ".")
		got, rest, more := strings.Cut(name, ".")
		if want != "*" && want != got || moreWant != more {
			return false
		}
		if !more {
			return true
		}
		pattern, name = restWant, rest
	}
}
