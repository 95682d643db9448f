package shell

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// QuotesPlaceholder reports whether Placeholder appears in line at a place where single quotes
// around it would not protect it: inside quotes, backquotes or a here-document, or after a
// backslash. Quoting starts afresh inside each $(…).
func QuotesPlaceholder(line string) bool {
	s := parse(line)
	return s.has(func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.SglQuoted:
			return strings.Contains(n.Value, Placeholder)
		case *syntax.DblQuoted:
			return hasOwnPlaceholder(n)
		case *syntax.CmdSubst:
			return n.Backquotes && strings.Contains(s.source(n), Placeholder)
		case *syntax.Redirect:
			return n.Hdoc != nil && strings.Contains(s.source(n.Hdoc), Placeholder)
		case *syntax.Lit:
			return strings.Contains(strings.ReplaceAll(n.Value, `\\`, ""), `\`+Placeholder)
		}
		return false
	})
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
