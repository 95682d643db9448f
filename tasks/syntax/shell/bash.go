package shell

import (
	"cmp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// BashSyntax lists the constructs in line that bash supports and dash misreads, without duplicates.
// Their names, such as "&>", never include the user's own text. time and local are not reported,
// because they work with dash too.
func BashSyntax(line string) (constructs []string) {
	s := parseAs(syntax.LangBash, line)
	var own []string // the functions and variables that the line defines

	s.walk(func(n syntax.Node) bool {
		if name := definedBy(n); isBashName(name) && !slices.Contains(own, name) {
			own = append(own, name)
		}
		for _, construct := range []string{bashConstruct(n), wordExpansion(n)} {
			if construct != "" && !slices.Contains(constructs, construct) {
				constructs = append(constructs, construct)
			}
		}
		return true
	})

	return slices.DeleteFunc(constructs, func(construct string) bool { return slices.Contains(own, construct) })
}

// definedBy returns the name that n may define: a function name, or a variable name with a dollar
// sign in front. Otherwise it returns "".
func definedBy(n syntax.Node) string {
	switch n := n.(type) {
	case *syntax.FuncDecl:
		if n.Name != nil {
			return n.Name.Value
		}
	case *syntax.Assign:
		if n.Name != nil {
			return "$" + n.Name.Value
		}
	case *syntax.WordIter:
		return "$" + n.Name.Value
	case *syntax.Word: // as in "read UID"
		return "$" + n.Lit()
	}
	return ""
}

// bashConstruct returns the name of the bash-only construct that n uses, or "".
func bashConstruct(n syntax.Node) string {
	switch n := n.(type) {
	case *syntax.CallExpr:
		return bashCall(n)
	case *syntax.DeclClause:
		return bashDeclaration(n)
	case *syntax.Redirect:
		return bashRedirection(n)
	case *syntax.ParamExp:
		return bashParameter(n)
	case *syntax.CmdSubst:
		isOnlyRedirection := len(n.Stmts) == 1 && n.Stmts[0].Cmd == nil && len(n.Stmts[0].Redirs) == 1
		return nameIf(isOnlyRedirection && n.Stmts[0].Redirs[0].Op == syntax.RdrIn, "$(<FILE)")
	case *syntax.TestClause:
		return "[["
	case *syntax.ArithmCmd, *syntax.CStyleLoop:
		return "(("
	case *syntax.LetClause:
		return "let"
	case *syntax.CoprocClause:
		return "coproc"
	case *syntax.ProcSubst:
		return n.Op.String() + "…)"
	case *syntax.Assign:
		if n.Array != nil || n.Index != nil {
			return "a=(…)"
		}
		return nameIf(n.Append, "+=")
	case *syntax.BinaryCmd:
		return nameIf(n.Op == syntax.PipeAll, "|&")
	case *syntax.FuncDecl:
		return nameIf(n.RsrvWord, "function")
	case *syntax.ForClause:
		return nameIf(n.Select, "select")
	case *syntax.CaseItem:
		return nameIf(n.Op != syntax.Break, n.Op.String())
	case *syntax.SglQuoted:
		return nameIf(n.Dollar, "$'…'")
	case *syntax.ArithmExp:
		return cmp.Or(nameIf(n.Bracket, "$[…]"), nameIf(hasBase(n), "10#"))
	case *syntax.UnaryArithm:
		return nameIf(n.Op == syntax.Inc || n.Op == syntax.Dec, n.Op.String())
	case *syntax.BinaryArithm:
		return nameIf(n.Op == syntax.Pow, "**")
	}
	return ""
}

// hasBase reports whether an arithmetic expression contains a number with an explicit base, such as
// 10#08.
func hasBase(arithmetic *syntax.ArithmExp) (found bool) {
	syntax.Walk(arithmetic, func(n syntax.Node) bool {
		w, isWord := n.(*syntax.Word)
		found = found || isWord && strings.Contains(bare(w), "#")
		return !isWord
	})
	return found
}

func nameIf(applies bool, name string) string {
	if applies {
		return name
	}
	return ""
}

func bashRedirection(r *syntax.Redirect) string {
	switch {
	case r.Op == syntax.RdrAll, r.Op == syntax.AppAll, r.Op == syntax.WordHdoc:
		return r.Op.String()
	case r.N != nil: // dash has only the descriptors 0 to 9
		return nameIf(len(r.N.Value) > 1 && !strings.Contains(r.N.Value, Placeholder), "10>")
	case r.Op == syntax.DplOut:
		target := strings.ReplaceAll(unquoted(r.Word.Parts), Placeholder, "")
		return nameIf(strings.Trim(target, "0123456789-$") != "", ">&FILE")
	}
	return ""
}

func bashParameter(p *syntax.ParamExp) string {
	switch {
	case p.Index != nil:
		return "${a[…]}"
	case p.Excl:
		return "${!x}"
	case p.Slice != nil:
		return "${x:1:2}"
	case p.Repl != nil:
		return "${x/a/b}"
	case p.Exp != nil: // a bash variable with a default value is meant to work in any shell
		operator := p.Exp.Op.String()
		return nameIf(strings.ContainsAny(operator, "^,@"), "${x"+operator+"}")
	case p.Param != nil:
		return nameIf(isBashName("$"+p.Param.Value), "$"+p.Param.Value)
	}
	return ""
}

var (
	escaped       = text.MustCompile(`(?s)\\.`)
	negatedClass  = text.MustCompile(`\[\^.+\]`)
	braceList     = text.MustCompile(`\{(\{[^{}]*\}|[^{}])*,.*\}`)
	braceSequence = text.MustCompile(`\{(-?\d+\.\.-?\d+|[a-zA-Z]\.\.[a-zA-Z])(\.\.-?\d+)?\}`)
)

// wordExpansion returns the name of a bash-only brace expansion or pattern in the words of n, or
// "". It doesn't use syntax.SplitBraces, which ignores backslashes.
func wordExpansion(n syntax.Node) string {
	var words []*syntax.Word
	switch n := n.(type) {
	case *syntax.CallExpr:
		words = n.Args
	case *syntax.WordIter:
		words = n.Items
	}

	for _, w := range words {
		word := bare(w)
		if !strings.ContainsAny(word, "{^") {
			continue
		}

		word = escaped.ReplaceAllString(word, `"`)
		switch {
		case negatedClass.MatchString(word): // dash treats the caret as a literal
			return "[^a]"
		case braceList.MatchString(word):
			return "{a,b}"
		case braceSequence.MatchString(strings.ReplaceAll(word, Placeholder, "1")):
			return "{1..3}"
		}
	}
	return ""
}
