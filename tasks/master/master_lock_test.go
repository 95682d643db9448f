package master

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"testing"
)

// A caller of a Locked function relies on what it has read before the call.
func TestLockedFunctionsKeepTheLock(t *testing.T) {
	own, _ := filepath.Glob("*.go")
	internal, _ := filepath.Glob("internal/*/*.go")

	var releasing []string
	for _, name := range slices.Concat(own, internal) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}

		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && releasesCallersLock(f) {
				releasing = append(releasing, f.Name.Name)
			}
		}
	}

	// The first three only end an event.
	want := []string{"Unlock", "scheduleAndUnlock", "unlockAndAnswer", "waitLocked"}
	if slices.Sort(releasing); !slices.Equal(releasing, want) {
		t.Errorf("%v release a lock that they have not taken, want only %v; return a pause instead", releasing, want)
	}
}

// releasesCallersLock reports whether f releases a lock before it takes one.
func releasesCallersLock(f *ast.FuncDecl) (releases bool) {
	hasTaken := false
	ast.Inspect(f, func(n ast.Node) bool {
		if selector, ok := n.(*ast.SelectorExpr); ok {
			switch selector.Sel.Name {
			case "Lock", "lockForResults":
				hasTaken = true
			case "Unlock", "scheduleAndUnlock", "waitLocked":
				releases = releases || !hasTaken
			}
		}
		return true
	})
	return releases
}
