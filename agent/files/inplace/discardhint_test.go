package inplace

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks/store/filetree"
)

func TestDiscardHintCoversAllConflicts(t *testing.T) {
	var objects string
	for i := range 20 {
		objects += fmt.Sprintf(" build/%d.o", i)
	}

	for name, c := range map[string]struct{ conflicting, others, want string }{
		"few files":         {"a.log d/b.log", "", "/a.log d/b.log"},
		"hidden directory":  {".tool/a .tool/b", "", "/.tool"},
		"one extension":     {"a.log b.log c.log d.log e.log", "result.csv", "/*.log"},
		"common prefix":     {"d/cov-1.json d/cov-2.json d/cov-3.json d/cov-4.json stamp", "d/r.json", "d/cov-*.json /stamp"},
		"many directories":  {"p/a/info p/ab/info p/c/d/info p/info", "", "p/**/info"},
		"many extensions":   {"doc.aux doc.log doc.out doc.toc doc.bbl", "", "/doc.*"},
		"nothing in common": {"a b c d e", "", "/a /b /c /d /e"},
		"result matches":    {"a.txt b.txt c.txt d.txt", "result.txt", "/a.txt /b.txt /c.txt /d.txt"},
		"too many to list":  {objects, "build/same.o", "build/*.o"},
		"prefix overlaps":   {"a.x a.x.x a.x1.x a.x2.x", "", "/a*.x"},
		"split character":   {"é.x è.x ê.x ë.x", "", "/*.x"},
		"special character": {"[d]/{}1 [d]/{}2 [d]/{}3 [d]/{}4", "", `\[d]/{\}*`},
	} {
		t.Run(name, func(t *testing.T) {
			var entries []Entry
			for name := range strings.FieldsSeq(c.conflicting + " " + c.others) {
				entries = append(entries, Entry{Name: name})
			}

			flags := discardFlags(strings.Fields(c.conflicting), entries)
			patterns := strings.Fields(strings.NewReplacer("-discard ", "", "'", "").Replace(flags))
			if got := strings.Join(patterns, " "); got != c.want {
				t.Errorf("discardFlags(%q) = %s, want the patterns %s", c.conflicting, flags, c.want)
			}

			for name := range strings.FieldsSeq(c.conflicting) {
				matches := func(pattern string) bool { return filetree.Matches(strings.TrimPrefix(pattern, "/"), name) }
				if !slices.ContainsFunc(patterns, matches) {
					t.Errorf("%s doesn't cover %s", flags, name)
				}
			}
		})
	}
}
