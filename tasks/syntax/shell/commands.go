package shell

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Commands returns the words of each simple command in line, as they were typed. It includes
// variable assignments and omits redirections. A command substitution remains part of its word.
func Commands(line string) (commands [][]string) {
	s := parse(line)
	s.walk(func(n syntax.Node) bool {
		var words []string
		switch n := n.(type) {
		case *syntax.CallExpr:
			words = append(sources(s, n.Assigns), sources(s, n.Args)...)
		case *syntax.DeclClause:
			words = append([]string{n.Variant.Value}, sources(s, n.Args)...)
		default:
			return true
		}

		commands = append(commands, words)
		return false
	})
	return commands
}

func sources[N syntax.Node](s script, nodes []N) (words []string) {
	for _, n := range nodes {
		words = append(words, s.source(n))
	}
	return words
}

// builtins lists the shell's own commands. They need no program, although a host may have one of
// the same name.
var builtins = []string{
	":", "bg", "break", "cd", "continue", "echo", "export", "false", "fc", "fg", "getopts", "jobs", "kill", "local", "printf", "pwd",
	"read", "readonly", "set", "shift", "times", "trap", "true", "ulimit", "umask", "unalias", "unset", "wait",
}

// barriers lists the commands at which Programs stops. After them, a word may mean something else,
// or may be run only if its program exists.
var barriers = []string{".", "[", "alias", "command", "eval", "exit", "hash", "return", "source", "test", "type", "whereis", "which"}

// Programs returns the programs that line calls by unquoted names, without duplicates. It errs on
// the side of leaving one out: it skips commands that are joined by ||, and stops at a conditional,
// a function definition or a change of PATH.
func Programs(line string) (names []string) {
	s := parse(line)
	if s.file == nil {
		return nil
	}

	for _, statement := range s.file.Stmts {
		var c calls
		syntax.Walk(statement, c.visit)

		for _, name := range c.names {
			if !c.hasFallback && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
		if c.stopped {
			break
		}
	}
	return names
}

// calls collects the programs of a statement.
type calls struct {
	names       []string
	stopped     bool // a barrier was reached, so later commands are ignored
	hasFallback bool // the statement has ||
}

func (c *calls) visit(n syntax.Node) bool {
	switch n := n.(type) {
	case *syntax.IfClause, *syntax.CaseClause, *syntax.TestClause, *syntax.ArithmCmd, *syntax.FuncDecl:
		c.stopped = true
	case *syntax.BinaryCmd:
		c.hasFallback = c.hasFallback || n.Op == syntax.OrStmt
	case *syntax.ParamExp: // a command in a default value may never run
		return false
	case *syntax.Lit: // the name in an assignment, or an argument
		c.stopped = c.stopped || n.Value == "PATH" || strings.HasPrefix(n.Value, "PATH=")
	case *syntax.CallExpr:
		c.add(n)
	}
	return true
}

func (c *calls) add(call *syntax.CallExpr) {
	words := call.Args
	if len(words) > 0 && slices.Contains([]string{"exec", "time"}, words[0].Lit()) {
		words = words[1:]
	}

	setsPath := func(a *syntax.Assign) bool { return definedBy(a) == "$PATH" }
	if c.stopped || len(words) == 0 || slices.ContainsFunc(call.Assigns, setsPath) {
		return
	}

	switch name := words[0].Lit(); {
	case slices.Contains(barriers, name):
		c.stopped = true
	case name != "" && !slices.Contains(builtins, name):
		c.names = append(c.names, name)
	}
}
