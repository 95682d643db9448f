package main

import (
	"go/types"
	"log"
	"regexp"

	"golang.org/x/exp/apidiff"
)

// moved maps a package of the release to the package that declares its types now. The former has aliases.
var moved = map[string]string{
	"agent/api":  "agent/api/schema",
	"agent/bus":  "agent/bus/message",
	"tasks/tree": "tasks/store/tree",
}

// changesOfMovedTypes returns the changes of fields and methods of moved types, under their released names.
// apidiff does not look into a type that has become an alias for a type of another package. Constants count too.
func changesOfMovedTypes(before, after *apidiff.Module) []apidiff.Change {
	var changes []apidiff.Change
	for from, to := range moved {
		released := packageOf(before, from)
		if released == nil {
			continue
		}
		current := packageOf(after, to)
		if current == nil {
			log.Fatalf("package %s does not exist; update the table in moved.go", to)
		}

		for _, c := range apidiff.Changes(released, current).Changes {
			c.Message = "./" + from + "." + c.Message
			id := subject.FindStringSubmatch(c.Message)[2]
			isMoved := current.Scope().Lookup(id) != nil
			if isMoved && !c.Compatible {
				changes = append(changes, c)
			}
		}
	}
	return changes
}

// packageOf returns the package with a path relative to the module, or nil.
func packageOf(m *apidiff.Module, path string) *types.Package {
	for _, p := range m.Packages {
		if p.Path() == module+"/"+path {
			return p
		}
	}
	return nil
}

var (
	typeChange = regexp.MustCompile(`: changed from (.+) to (.+)$`)
	// movedPrefix matches the qualifier of a type in a package that has aliases, or that declares their types.
	movedPrefix = regexp.MustCompile(regexp.QuoteMeta(module) + `/(agent/(api|api/schema|api/server|bus|bus/message)|tasks/(store/)?tree)\.`)
)

// isOnlyMove reports whether the two types of a change differ only in the package of moved types. apidiff
// reports an alias for a type of another package as incompatible, although programs compile as before.
func isOnlyMove(c apidiff.Change) bool {
	m := typeChange.FindStringSubmatch(c.Message)
	if m == nil {
		return false
	}

	before, after := m[1], m[2]
	return movedPrefix.ReplaceAllString(before, "") == movedPrefix.ReplaceAllString(after, "")
}
