package main

import (
	"fmt"
	"go/token"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const module = "github.com/scagent/scagent"

// stable are the packages that are meant for users; see docs/reference/compatibility.md.
var stable = []string{"agent", "agent/agenttest", "agent/client", "agent/images", "tasks", "tasks/original", "tasks/tree"}

// load returns the packages of the checkout in dir, without their tests.
func load(dir string) (*apidiff.Module, error) {
	// With NeedDeps the types come from the source. Without it, Load compiles the whole checkout.
	mode := packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps
	list, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, "./...")
	if err != nil {
		return nil, fmt.Errorf("load %s: %w", dir, err)
	}
	if count := packages.PrintErrors(list); count > 0 {
		return nil, fmt.Errorf("load %s: its packages have %d errors", dir, count)
	}

	m := &apidiff.Module{Path: module}
	for _, p := range list {
		m.Packages = append(m.Packages, p.Types)
	}
	return m, nil
}

// importable returns the packages from which another module can use a name. The paths are relative to the module.
func importable(m *apidiff.Module) []string {
	var paths []string
	for _, p := range m.Packages {
		path := strings.TrimPrefix(p.Path(), module+"/")
		_, isInternal := internalParent(path)
		hasExports := slices.ContainsFunc(p.Scope().Names(), token.IsExported)

		if p.Name() != "main" && !isInternal && hasExports {
			paths = append(paths, path)
		}
	}

	slices.Sort(paths)
	return paths
}

// internalParent returns the directory below which Go allows imports of an internal package.
func internalParent(path string) (dir string, isInternal bool) {
	end := strings.LastIndex("/"+path+"/", "/internal/")
	if end < 0 {
		return "", false
	}
	return strings.TrimSuffix(path[:end], "/"), true
}
