package demo

import (
	"errors"
	"fmt"
	"strings"
)

// results collects the outcomes of the checks.
type results struct {
	passed  int
	failed  []failure
	skipped []string // a sentence for each check
	stopped error    // why the demo ended early, if it did
}

type failure struct {
	name string
	err  error
}

// mismatch is the error for a command whose exit status or output was not the expected one.
type mismatch struct {
	command        command
	status         int
	stdout, stderr string
}

func (m *mismatch) Error() string { return "unexpected result from " + m.command.line }

func (r *results) add(name string, err error) {
	if err != nil {
		r.failed = append(r.failed, failure{name, err})
		return
	}
	r.passed++
}

func (r *results) skip(name, reason string) {
	r.skipped = append(r.skipped, fmt.Sprintf("Skipped the check %q because %s.", name, reason))
}

// ok reports whether no check has failed and the demo hasn't been stopped.
func (r *results) ok() bool { return len(r.failed) == 0 && r.stopped == nil }

// report returns the end of the demo's output: the failed and skipped checks, and a one-line summary.
func (r *results) report() string {
	var b strings.Builder
	for _, f := range r.failed {
		b.WriteString("\n" + f.describe())
	}
	b.WriteString("\n")
	for _, sentence := range r.skipped {
		b.WriteString(sentence + "\n")
	}

	switch {
	case r.stopped != nil:
		fmt.Fprintf(&b, "The demo stopped early: %v.\n", r.stopped)
	case len(r.failed) > 0:
		fmt.Fprintf(&b, "%d of %d checks failed.\n", len(r.failed), len(r.failed)+r.passed)
	case len(r.skipped) > 0:
		fmt.Fprintf(&b, "The other %d checks passed.\n", r.passed)
	default:
		fmt.Fprintf(&b, "All %d checks passed.\n", r.passed)
	}
	return b.String()
}

func (f failure) describe() string {
	text := "Check failed: " + f.name + "\n"
	var m *mismatch
	if !errors.As(f.err, &m) {
		return text + field("error", f.err.Error())
	}

	expected := "no output"
	if m.command.want != "" {
		expected = "output whose sorted lines match `" + m.command.want + "`"
	}
	return text +
		field("command", m.command.line) +
		field("expected", fmt.Sprintf("exit status %d and %s", m.command.status, expected)) +
		field("status", fmt.Sprint(m.status)) +
		field("stdout", m.stdout) +
		field("stderr", m.stderr)
}

// field formats a labelled value, and aligns any further lines of the value under its first.
func field(label, value string) string {
	if value == "" {
		value = "(empty)"
	}
	prefix := fmt.Sprintf("  %-10s", label+":")
	return prefix + strings.ReplaceAll(value, "\n", "\n"+strings.Repeat(" ", len(prefix))) + "\n"
}
