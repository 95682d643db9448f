package shell

import (
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// shells lists the programs that run the script after -c, or else their standard input.
var shells = []string{"sh", "ash", "bash", "dash", "ksh", "zsh"}

var scriptFlag = text.MustCompile(`^-[a-z]*c[a-z]*$`)

// ScriptIn finds a call such as sh -c SCRIPT in the words of a command. It returns empty strings if
// there is none.
func ScriptIn(command []string) (shell, script string) {
	at := slices.IndexFunc(command, isShell)
	if at < 0 {
		return "", ""
	}

	args := command[at+1:]
	flag := slices.IndexFunc(args, scriptFlag.MatchString)
	if flag < 0 || flag+1 == len(args) {
		return "", ""
	}
	return path.Base(command[at]), args[flag+1]
}

func isShell(word string) bool { return slices.Contains(shells, path.Base(word)) }

// ReparsesPlaceholder reports whether line seems to make Placeholder part of another shell's script,
// through sh -c, eval, ssh or a here-document. A script that is only Placeholder doesn't count,
// because the inputs are then meant as commands.
func ReparsesPlaceholder(line string) bool {
	s := parse(line)
	return s.has(func(n syntax.Node) bool {
		statement, isStatement := n.(*syntax.Stmt)
		if !isStatement {
			return false
		}

		script := s.scriptOf(statement)
		return strings.Contains(script, Placeholder) && script != Placeholder
	})
}

// scriptOf returns the text that a statement hands to another shell, or "".
func (s script) scriptOf(statement *syntax.Stmt) string {
	call, isCall := statement.Cmd.(*syntax.CallExpr)
	if !isCall || len(call.Args) == 0 {
		return ""
	}

	var words []string
	for _, arg := range call.Args {
		words = append(words, unquoted(arg.Parts))
	}
	_, script := ScriptIn(words)

	switch {
	case words[0] == "eval":
		return strings.Join(words[1:], " ")
	case words[0] == "ssh" && len(words) > 2:
		script = words[len(words)-1] // the others may be options or the host
	}

	for _, r := range statement.Redirs {
		if r.Hdoc != nil && (words[0] == "ssh" || isShell(words[0])) {
			script += s.source(r.Hdoc)
		}
	}
	return script
}

// ComputesPlaceholder reports whether Placeholder appears in an arithmetic context in line, where
// single quotes around it would not protect it.
func ComputesPlaceholder(line string) bool {
	return parse(line).has(func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.ArithmExp, *syntax.ArithmCmd, *syntax.CStyleLoop, *syntax.LetClause:
			return hasOwnPlaceholder(n)
		case *syntax.ParamExp:
			return (n.Index != nil || n.Slice != nil) && hasOwnPlaceholder(n)
		case *syntax.BinaryTest:
			comparesNumbers := slices.Contains([]string{"-eq", "-ne", "-lt", "-le", "-gt", "-ge"}, n.Op.String())
			return comparesNumbers && hasOwnPlaceholder(n)
		}
		return false
	})
}

// hasOwnPlaceholder reports whether top contains Placeholder outside any nested command
// substitution or arithmetic expansion.
func hasOwnPlaceholder(top syntax.Node) (found bool) {
	syntax.Walk(top, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.CmdSubst, *syntax.ArithmExp:
			return n == top
		case *syntax.Lit:
			found = found || strings.Contains(n.Value, Placeholder)
		}
		return true
	})
	return found
}
