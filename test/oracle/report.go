//go:build linux

package main

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

func (t *trial) report() {
	fmt.Println(t.verdict)

	switch {
	case t.verdict == regressed:
		t.explain(sideTree, t.tree)
	case t.verdict == notJudged && *isVerbose:
		t.explain(sideRelease, t.release)
	}
}

func (t *trial) explain(s side, got outcome) {
	var lines []string
	for _, done := range t.done {
		lines = append(lines, "$ "+done.pool)
		if done.mishap != nil {
			lines = append(lines, "# "+done.mishap.String())
		}
	}

	printSection("steps", strings.Join(lines, "\n"))
	printSection("after the last step, the "+string(s)+" has", strings.Join(got.differences(t.here), "\n"))
	printSection("its standard error", got.stderr)
	fmt.Printf("  %s\n\n", t.repeatHint())
}

func printSection(title, text string) {
	if text == "" {
		return
	}

	fmt.Printf("  %s:\n", title)
	for line := range strings.Lines(text) {
		fmt.Printf("    %s\n", strings.TrimSuffix(line, "\n"))
	}
}

func (t *trial) repeatHint() string {
	pattern := quote("^" + regexp.QuoteMeta(t.name) + "$")
	return fmt.Sprintf("to repeat it: RELEASE=%s test/suites/oracle.sh -run %s -sim.from %d -sim.seeds 1 -v", *release, pattern, t.seed)
}

// summarize prints and checks the tally of each family.
func summarize(tallies map[string]tally) error {
	if len(tallies) == 0 {
		return errors.New("-run and -sim.seeds select nothing")
	}

	var failures []error
	for _, family := range slices.Sorted(maps.Keys(tallies)) {
		fmt.Printf("%s: %s\n", family, tallies[family])
		if err := tallies[family].check(); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", family, err))
		}
	}
	return errors.Join(failures...)
}
