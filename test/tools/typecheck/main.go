// Command typecheck runs the first stage of the compiler, its type checker, on packages and their tests for the
// platform in GOOS and GOARCH:
//
//	go run -exec 'env GOARCH=arm' ./test/tools/typecheck ./...
//
// It finds constants that overflow an int, system types with other fields, and functions that a platform does not have.
// go build and go vet find the same, but they generate code for every dependency first, which takes minutes.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	faults, err := check(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "typecheck:", err)
		os.Exit(2)
	}

	for _, fault := range faults {
		fmt.Fprintln(os.Stderr, fault)
	}
	if len(faults) > 0 {
		os.Exit(1)
	}
}

// check returns the type errors of the packages that match the patterns and of their dependencies, sorted.
func check(patterns []string) ([]string, error) {
	arch, err := goCommand("env", "GOARCH")
	if err != nil {
		return nil, err
	}
	packages, err := list(patterns)
	if err != nil {
		return nil, err
	}

	c := checker{
		sizes:   types.SizesFor("gc", string(bytes.TrimSpace(arch))),
		fset:    token.NewFileSet(),
		parsed:  map[string]*ast.File{},
		checked: map[string]*types.Package{"unsafe": types.Unsafe},
	}
	for _, p := range packages {
		if err := c.check(p); err != nil {
			return nil, err
		}
	}

	// A file is checked twice, with and without the tests of its package.
	slices.Sort(c.faults)
	return slices.Compact(c.faults), nil
}

// listed is a package as go list prints it.
type listed struct {
	ImportPath string // "p [q.test]" if p is compiled for the tests of q
	Dir        string
	GoFiles    []string
	ImportMap  map[string]string // from the path in the source to ImportPath, where they differ
	Standard   bool
}

// list returns the packages, their tests and all dependencies. Each follows its own dependencies.
func list(patterns []string) ([]listed, error) {
	args := []string{"list", "-deps", "-test", "-json=ImportPath,Dir,GoFiles,ImportMap,Standard"}
	out, err := goCommand(append(args, patterns...)...)
	if err != nil {
		return nil, err
	}

	var packages []listed
	decoder := json.NewDecoder(bytes.NewReader(out))
	for {
		var p listed
		err := decoder.Decode(&p)
		if errors.Is(err, io.EOF) {
			return packages, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}

		isGenerated := strings.HasSuffix(p.ImportPath, ".test")
		if !isGenerated && p.ImportPath != "unsafe" {
			packages = append(packages, p)
		}
	}
}

func goCommand(args ...string) ([]byte, error) {
	cmd := exec.Command("go", args...)
	cmd.Stderr = os.Stderr

	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w", args[0], err)
	}
	return out, nil
}

// checker checks packages in the order of list.
type checker struct {
	sizes   types.Sizes
	fset    *token.FileSet
	parsed  map[string]*ast.File      // by file name
	checked map[string]*types.Package // by ImportPath
	faults  []string
}

// check checks a package, or only its declarations if it is of the standard library.
func (c *checker) check(p listed) error {
	files, err := c.parse(p)
	if err != nil {
		return err
	}

	config := types.Config{
		Sizes:            c.sizes,
		IgnoreFuncBodies: p.Standard,
		Importer:         importer{checked: c.checked, paths: p.ImportMap},
		Error:            func(err error) { c.faults = append(c.faults, err.Error()) },
	}
	path, _, _ := strings.Cut(p.ImportPath, " ")
	c.checked[p.ImportPath], _ = config.Check(path, c.fset, files, nil) // config.Error has received all errors
	return nil
}

func (c *checker) parse(p listed) ([]*ast.File, error) {
	var files []*ast.File
	for _, name := range p.GoFiles {
		name = filepath.Join(p.Dir, name)
		if c.parsed[name] == nil {
			file, err := parser.ParseFile(c.fset, name, nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			c.parsed[name] = file
		}
		files = append(files, c.parsed[name])
	}
	return files, nil
}

// importer resolves the imports of one package.
type importer struct {
	checked map[string]*types.Package
	paths   map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	if mapped, ok := i.paths[path]; ok {
		path = mapped
	}

	p := i.checked[path]
	if p == nil {
		return nil, fmt.Errorf("go list did not list %s", path)
	}
	return p, nil
}
