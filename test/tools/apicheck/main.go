// Apicheck compares the exported API of two checkouts with apidiff. It fails if a stable package, or a type that a
// stable package exposes, has changed incompatibly. It also counts the incompatible changes of the other packages.
//
//	apicheck [-v] OLD NEW
//
// test/lint/apicheck.sh runs it against the last release.
package main

import (
	"flag"
	"fmt"
	"go/types"
	"log"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const module = "github.com/scagent/scagent"

// stable are the packages that docs/reference/compatibility.md promises to keep compatible.
var stable = []string{"agent", "agent/agenttest", "agent/client", "agent/images", "tasks", "tasks/original", "tasks/tree"}

// subject matches the package of a message of apidiff, and the name in it unless the whole package was removed.
var subject = regexp.MustCompile(`^(?:\./|package ` + module + `/)([\w/]+)(?:\.\(?\*?(\w+))?`)

func main() {
	log.SetFlags(0)
	verbose := flag.Bool("v", false, "print each change of the other packages too")
	if flag.Parse(); flag.NArg() != 2 {
		log.Fatal("usage: apicheck [-v] OLD NEW")
	}
	before, after := load(flag.Arg(0)), load(flag.Arg(1))
	promised := exposed(before)
	maps.Copy(promised, exposed(after)) // apidiff reports a new method under the name of the embedded interface that declares it
	changes := apidiff.ModuleChanges(before, after).Changes
	changes = append(changes, changesOfMovedTypes(before, after)...)
	changes = slices.DeleteFunc(changes, isOnlyMove)

	additions, broken, others := 0, 0, map[string]int{}
	for _, c := range changes {
		m := subject.FindStringSubmatch(c.Message)
		switch {
		case c.Compatible:
			additions++
		case m == nil || slices.Contains(stable, m[1]) || promised[name{m[1], m[2]}]:
			fmt.Println("BROKEN", c.Message)
			broken++
		default:
			others[m[1]]++
			if *verbose {
				fmt.Println("inner ", c.Message)
			}
		}
	}
	for _, path := range slices.Sorted(maps.Keys(others)) {
		fmt.Printf("inner package %s, incompatible changes: %d\n", path, others[path])
	}
	fmt.Printf("compatible changes: %d; incompatible changes of the stable API: %d\n", additions, broken)
	if broken > 0 {
		os.Exit(1)
	}
}

// load returns the packages of the checkout in dir.
func load(dir string) *apidiff.Module {
	// With NeedDeps the types come from the source. Without it, Load compiles the whole checkout.
	mode := packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps
	list, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, "./...")
	if err != nil {
		log.Fatal(err)
	}
	if packages.PrintErrors(list) > 0 {
		os.Exit(1)
	}
	m := &apidiff.Module{Path: module}
	for _, p := range list {
		m.Packages = append(m.Packages, p.Types)
	}
	return m
}

// name is a name in a package, whose path is relative to the module. An empty name stands for the package itself.
type name struct{ path, name string }

// names is the set of names that users of the stable packages depend on.
type names map[name]bool

// nameOf returns the name of an object, and whether the module declares it.
func nameOf(o types.Object) (name, bool) {
	if o.Pkg() == nil {
		return name{}, false
	}
	path, ok := strings.CutPrefix(o.Pkg().Path(), module+"/")
	return name{path, o.Name()}, ok
}

// exposed returns the types that the stable packages expose, and the constants of these types.
func exposed(m *apidiff.Module) names {
	s := names{}
	var constants []types.Object
	for _, p := range m.Packages {
		for _, id := range p.Scope().Names() {
			o := p.Scope().Lookup(id)
			if n, _ := nameOf(o); slices.Contains(stable, n.path) {
				s.addObject(o)
			} else if _, ok := o.(*types.Const); ok {
				constants = append(constants, o)
			}
		}
	}
	for _, c := range constants {
		if t, ok := c.Type().(*types.Named); ok {
			if n, _ := nameOf(t.Obj()); s[n] {
				s.addName(c)
			}
		}
	}
	return s
}

// addName adds the name of an object of the module, and reports whether it is new.
func (s names) addName(o types.Object) bool {
	n, ok := nameOf(o)
	if !ok || s[n] {
		return false
	}
	s[n], s[name{path: n.path}] = true, true
	return true
}

func (s names) addObject(o types.Object) {
	if o.Exported() {
		s.addType(o.Type())
	}
}

// addType adds a type, and those that its exported fields and methods refer to.
func (s names) addType(t types.Type) {
	switch t := t.(type) {
	case *types.Alias:
		s.addName(t.Obj())
		s.addType(t.Rhs())
	case *types.Named:
		for arg := range t.TypeArgs().Types() {
			s.addType(arg)
		}
		if s.addName(t.Obj()) {
			s.addType(t.Underlying())
			for m := range t.Methods() {
				s.addObject(m)
			}
		}
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() || f.Embedded() {
				s.addType(f.Type())
			}
		}
	case *types.Interface:
		for e := range t.EmbeddedTypes() {
			s.addType(e)
		}
		for m := range t.ExplicitMethods() {
			s.addObject(m)
		}
	case *types.Signature:
		s.addType(t.Params())
		s.addType(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			s.addType(v.Type())
		}
	case *types.Map:
		s.addType(t.Key())
		s.addType(t.Elem())
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		s.addType(t.Elem())
	}
}
