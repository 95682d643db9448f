package main

import (
	"go/types"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// name is a name in a package, whose path is relative to the module. An empty name stands for the package itself.
type name struct{ path, name string }

// names is the set of names that users of the promised packages depend on.
type names map[name]bool

// nameOf returns the name of an object, and whether the module declares it.
func nameOf(o types.Object) (name, bool) {
	if o.Pkg() == nil {
		return name{}, false
	}
	path, ok := strings.CutPrefix(o.Pkg().Path(), module+"/")
	return name{path, o.Name()}, ok
}

// exposed returns the types that some packages expose, and the constants of these types.
func exposed(m *apidiff.Module, paths []string) names {
	s := names{}
	var constants []types.Object
	for _, p := range m.Packages {
		for _, id := range p.Scope().Names() {
			o := p.Scope().Lookup(id)
			if n, _ := nameOf(o); slices.Contains(paths, n.path) {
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

	s[n] = true
	s[name{path: n.path}] = true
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
