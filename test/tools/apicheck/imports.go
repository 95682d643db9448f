package main

import (
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// importGraph maps a directory to the packages of the module that its files import. All paths are relative to the module.
type importGraph map[string][]string

// readImports reads all Go files of a checkout. Unlike go list, it sees the files for other systems, the nested modules
// and the programs in testdata, all of which must still compile after a package has moved.
func readImports(checkout fs.FS) (importGraph, error) {
	graph := importGraph{}
	err := fs.WalkDir(checkout, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		isHidden := file != "." && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && isHidden {
			return fs.SkipDir
		}
		if !entry.Type().IsRegular() || path.Ext(file) != ".go" {
			return nil
		}

		source, err := fs.ReadFile(checkout, file)
		if err != nil {
			return err
		}
		graph.add(path.Dir(file), source)
		return nil
	})
	return graph, err
}

func (g importGraph) add(dir string, source []byte) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.ImportsOnly)
	if err != nil {
		return // such a file is test data, and compiles nowhere
	}

	for _, spec := range file.Imports {
		imported := strings.Trim(spec.Path.Value, "\"`")
		if pkg, ok := strings.CutPrefix(imported, module+"/"); ok {
			g[dir] = append(g[dir], pkg)
		}
	}
}

// importersOf leaves out the package's own tests, which move with it.
func (g importGraph) importersOf(pkg string) []string {
	var dirs []string
	for dir, imported := range g {
		if dir != pkg && slices.Contains(imported, pkg) {
			dirs = append(dirs, dir)
		}
	}

	slices.Sort(dirs)
	return dirs
}
