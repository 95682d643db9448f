package shell

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// This file detects the bash syntax that release 9 doesn't recognize. Workers never look for it,
// because an upgrade would then change the shell of a stored job. Instead, the submitter looks for
// it and records the result in the task.

// RecordedBashSyntax returns the constructs in line that need bash but that BashSyntax doesn't
// detect. isSet reports whether the job sets a variable. Variables that the job or the line sets
// are ignored, because they mean the same in any shell.
func RecordedBashSyntax(line string, isSet func(name string) bool) (constructs []string) {
	s := parseAs(syntax.LangBash, line)
	assigned := s.assignedNames()

	add := func(construct string) {
		if construct != "" && !slices.Contains(constructs, construct) {
			constructs = append(constructs, construct)
		}
	}
	addVariable := func(name string) {
		isOfBash := name == "SECONDS" || isBashName("$"+name)
		add(nameIf(isOfBash && !isSet(name) && !slices.Contains(assigned, name), "$"+name))
	}

	s.walk(func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.ParamExp:
			if n.Param != nil && n.Exp == nil { // a variable with a default is meant for any shell
				addVariable(n.Param.Value)
			}
		case *syntax.ArithmExp:
			for _, name := range operandsOf(n.X) {
				addVariable(name)
			}
		case *syntax.TimeClause:
			add(nameIf(beginsWithCompound(n.Stmt), "time (…)"))
		case *syntax.CallExpr:
			add(recordedCall(n))
		}
		return true
	})
	return constructs
}

// assignedNames returns the variables that the line sets.
func (s script) assignedNames() (names []string) {
	s.walk(func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.Assign, *syntax.WordIter:
			names = append(names, strings.TrimPrefix(definedBy(n), "$"))
		case *syntax.BinaryArithm:
			if n.Op == syntax.Assgn {
				names = append(names, operandsOf(n.X)...)
			}
		case *syntax.CallExpr:
			if name, args := literalCall(n); name == "read" || name == "getopts" {
				names = append(names, args...)
			}
		}
		return true
	})
	return names
}

// operandsOf returns the plain words of an arithmetic expression, which are its numbers and its variables without a dollar sign.
func operandsOf(x syntax.ArithmExpr) []string {
	switch x := x.(type) {
	case *syntax.Word:
		return []string{x.Lit()}
	case *syntax.ParenArithm:
		return operandsOf(x.X)
	case *syntax.UnaryArithm:
		return operandsOf(x.X)
	case *syntax.BinaryArithm:
		return append(operandsOf(x.X), operandsOf(x.Y)...)
	}
	return nil
}

// beginsWithCompound reports whether s begins with a compound command, such as a subshell or a
// loop. The program time can't run those, and only bash has time as a keyword.
func beginsWithCompound(s *syntax.Stmt) bool {
	if s == nil || s.Cmd == nil {
		return false
	}

	switch cmd := s.Cmd.(type) {
	case *syntax.CallExpr:
		return false
	case *syntax.BinaryCmd:
		return beginsWithCompound(cmd.X)
	}
	return true
}

// literalCall returns the command name of a call, and its arguments with their quotes removed.
func literalCall(call *syntax.CallExpr) (name string, args []string) {
	if len(call.Args) == 0 {
		return "", nil
	}

	for _, w := range call.Args[1:] {
		args = append(args, unquoted(w.Parts))
	}
	return call.Args[0].Lit(), args
}

// recordedCall returns the name of a bash-only use of trap, kill or test in call, or "". It covers
// the cases that bashCall doesn't detect.
func recordedCall(call *syntax.CallExpr) string {
	name, args := literalCall(call)
	if len(args) < 2 {
		return ""
	}

	isSignal := func(arg string) bool { return strings.HasPrefix(strings.ToUpper(arg), "SIG") }
	switch name {
	case "trap":
		return nameIf(slices.ContainsFunc(args[1:], isSignal), "trap SIG…")
	case "kill":
		signal, isOption := strings.CutPrefix(args[0], "-")
		return nameIf(isOption && (isSignal(signal) || signal == "s" && isSignal(args[1])), "kill -SIG…")
	case "test", "[":
		return nameIf(testsVariable(args), "[ -v")
	}
	return ""
}

// testsVariable reports whether -v is an operator in the arguments of test. In [ "$1" = -v ] it is a string.
func testsVariable(args []string) bool {
	for i, arg := range args[:len(args)-1] {
		beginsTest := i == 0 || slices.Contains([]string{"!", "-a", "-o", "(", `\(`}, args[i-1])
		if arg == "-v" && beginsTest && !slices.Contains([]string{"=", "!=", "]"}, args[i+1]) {
			return true
		}
	}
	return false
}
