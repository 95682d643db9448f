package main

import (
	"fmt"
	"regexp"
	"strings"
)

// rule is a line of a list of tests that may be skipped, or run again.
type rule struct {
	dir    string // a pattern for the directory of the package
	test   string // a pattern for the name of the test
	reason string // a part of the message of the test
}

var ruleLine = regexp.MustCompile(`^(\S+)\s+(\S+)\s+(\S.*)$`)

func parseRules(path, text string) ([]rule, error) {
	var rules []rule
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}

		m := ruleLine.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf("%s:%d: want a package, a test and a reason", path, i+1)
		}
		rules = append(rules, rule{dir: m[1], test: m[2], reason: m[3]})
	}
	return rules, nil
}

func (r rule) names(test result) bool {
	return matches(r.dir, test.dir()) && matches(r.test, test.test)
}

// matches compares a name with a pattern, in which a last * stands for any text.
func matches(pattern, name string) bool {
	if prefix, open := strings.CutSuffix(pattern, "*"); open {
		return strings.HasPrefix(name, prefix)
	}
	return name == pattern
}
