package shell

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// FirstNeeded returns the first of the variables that a command line expands without giving it a
// default, or "". A variable that the line itself may set isn't needed.
func FirstNeeded(line string, variables []string) string {
	mentioned := slices.DeleteFunc(slices.Clone(variables), func(name string) bool { return !strings.Contains(line, name) })
	if len(mentioned) == 0 {
		return ""
	}

	s := parse(line)
	for _, name := range mentioned {
		if s.has(expandsWithoutDefault(name)) && !s.has(maySet(name)) {
			return name
		}
	}
	return ""
}

func expandsWithoutDefault(name string) func(syntax.Node) bool {
	allowUnset := []syntax.ParExpOperator{
		syntax.DefaultUnset, syntax.DefaultUnsetOrNull,
		syntax.AssignUnset, syntax.AssignUnsetOrNull,
		syntax.AlternateUnset, syntax.AlternateUnsetOrNull,
	}

	return func(n syntax.Node) bool {
		p, ok := n.(*syntax.ParamExp)
		return ok && p.Param != nil && p.Param.Value == name && (p.Exp == nil || !slices.Contains(allowUnset, p.Exp.Op))
	}
}

func maySet(name string) func(syntax.Node) bool {
	isName := func(w *syntax.Word) bool { return w.Lit() == name }

	return func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.WordIter:
			return n.Name.Value == name
		case *syntax.ParamExp:
			return n.Param != nil && n.Param.Value == name && n.Exp != nil && (n.Exp.Op == syntax.AssignUnset || n.Exp.Op == syntax.AssignUnsetOrNull)
		case *syntax.DeclClause: // also export $(cat .env)
			return slices.ContainsFunc(n.Args, func(a *syntax.Assign) bool { return a.Name == nil || a.Name.Value == name && !a.Naked })
		case *syntax.CallExpr:
			if len(n.Args) == 0 { // before a command, an assignment doesn't affect its words
				return slices.ContainsFunc(n.Assigns, func(a *syntax.Assign) bool { return a.Name != nil && a.Name.Value == name })
			}

			program := n.Args[0].Lit()
			return slices.Contains([]string{".", "source", "eval"}, program) || program == "read" && slices.ContainsFunc(n.Args, isName)
		}
		return false
	}
}
