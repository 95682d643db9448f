package main

import (
	"path"
	"slices"
	"strings"
)

// move names the internal place for a package.
type move struct{ from, to string }

// couldBeInternal gets the importable packages of both checkouts, and returns a move for each new one that Go lets be internal.
func couldBeInternal(released, current []string, imports importGraph) []move {
	var moves []move
	for _, pkg := range current {
		if slices.Contains(released, pkg) || slices.Contains(stable, pkg) {
			continue
		}

		if parent, ok := parentFor(pkg, imports); ok {
			moves = append(moves, move{from: pkg, to: path.Join(parent, "internal", path.Base(pkg))})
		}
	}
	return moves
}

// parentFor returns a directory whose subdirectory internal could hold a package. That is never the root, because the
// top level of the repository is fixed.
func parentFor(pkg string, imports importGraph) (parent string, ok bool) {
	importers := imports.importersOf(pkg)

	parent = topLevel(pkg)
	if len(importers) > 0 {
		parent = topLevel(importers[0])
	}
	if parent == "." {
		return "", false
	}

	// The package must still reach the internal packages that it imports. Those below it move along.
	for _, imported := range imports[pkg] {
		needed, isInternal := internalParent(imported)
		if isInternal && needed != pkg && !isWithin(parent, needed) {
			parent = needed
		}
	}

	for _, dir := range importers {
		if !isWithin(dir, parent) {
			return "", false
		}
	}
	return parent, true
}

func topLevel(dir string) string {
	top, _, _ := strings.Cut(dir, "/")
	return top
}

// isWithin reports whether dir is parent or below it.
func isWithin(dir, parent string) bool {
	return strings.HasPrefix(dir+"/", parent+"/")
}
