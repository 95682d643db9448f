package command

import (
	"regexp"
	"strings"
	"testing"
)

func TestOneLetterFlagsWithJoinedValue(t *testing.T) {
	o, err := parsed(mapFlags, []string{"-j4", "-N3", "-I{}", "x"})
	if err != nil || o.atOnce != 4 || o.perTask != 3 || o.standIn != "{}" {
		t.Errorf("-j4 -N3 -I{} is %+v, %v", o, err)
	}
	s, err := parsed(submitFlags, []string{"-n2", "x"})
	if err != nil || s.target.N != 2 {
		t.Errorf("-n2 is %+v, %v", s, err)
	}
	for _, bad := range []string{"-j4x", "-k4", "-j4=5", "-x4", "-Ix"} {
		if _, err := parsed(mapFlags, []string{bad, "x"}); err == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}

// The page has tables: options and commands of another tool, and those of scagent.
func TestPageForOtherToolsNamesOnlyWhatExists(t *testing.T) {
	page := strings.ReplaceAll(mustFile(t, "../docs/guide/from-other-tools.md"), `\|`, "¦")
	submit, forMap, n := newFlags(submitFlags, &submitOptions{}), newFlags(mapFlags, &mapOptions{}), 0
	for _, row := range regexp.MustCompile(`(?m)^\| `+"`"+`.*\| (.*) \|$`).FindAllStringSubmatch(page, -1) {
		for _, code := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[1], -1) {
			words := splitWords(code[1])
			var err error
			switch {
			case words[0] != "scagent" && words[0][0] == '-':
				if submit.fs.Lookup(words[0][1:]) == nil && forMap.fs.Lookup(words[0][1:]) == nil {
					t.Errorf("there is no option %s", code[1])
				}
			case words[0] == "scagent" && len(words) > 2 && words[1] == "map":
				_, err = parsed(mapFlags, words[2:])
			case words[0] == "scagent" && len(words) > 2 && words[1] == "submit":
				_, err = parsed(submitFlags, words[2:])
			}
			if n++; err != nil {
				t.Errorf("%s: %v", code[1], err)
			}
		}
	}
	if n < 60 {
		t.Errorf("the tables have %d commands and options, want at least 60", n)
	}
}
