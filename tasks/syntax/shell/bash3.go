package shell

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// NewerBashMark is appended to the name of a construct in the results of MisreadByBash3. In
// tasks.Cause.BashSyntax, it means that the command ran with bash, but an old version.
const NewerBashMark = " (needs a newer bash)"

// MisreadByBash3 returns the first construct in line that bash 3.2, the version in macOS, rejects
// or interprets differently from a current bash. The name ends with NewerBashMark, and never
// includes the user's own text. It returns "" if there is no such construct.
func MisreadByBash3(line string) (construct string) {
	s := parseAs(syntax.LangBash, line)
	isFound := s.has(func(n syntax.Node) bool {
		construct = s.newerConstruct(n)
		return construct != ""
	})
	if !isFound {
		return ""
	}
	return construct + NewerBashMark
}

var (
	paddedSequence  = text.MustCompile(`\{(-?0\d+\.\.-?\d+|-?\d+\.\.-?0\d+)\}`)
	steppedSequence = text.MustCompile(`\{(-?\d+\.\.-?\d+|[a-zA-Z]\.\.[a-zA-Z])\.\.-?\d+\}`)
	unicodeEscape   = text.MustCompile(`(^|[^\\])(\\\\)*\\[uU][[:xdigit:]]`)
	escapeEscape    = text.MustCompile(`(^|[^\\])(\\\\)*\\[eE]`)
	timeFormat      = text.MustCompile(`%\([^)]*\)T`)

	newerVariables = []string{"BASHPID", "EPOCHSECONDS", "EPOCHREALTIME", "SRANDOM"}
	newerOptions   = []string{"globstar", "lastpipe", "inherit_errexit", "globasciiranges"}
)

// newerConstruct returns the name of the construct in n that needs bash 4 or later, or "".
func (s script) newerConstruct(n syntax.Node) string {
	isNegative := func(number syntax.ArithmExpr) bool {
		return number != nil && strings.HasPrefix(strings.TrimLeft(s.source(number), " ("), "-")
	}

	switch n := n.(type) {
	case *syntax.CallExpr:
		if name := newerSequence(n.Args); name != "" {
			return name
		}
		return newerCall(n)
	case *syntax.WordIter:
		return newerSequence(n.Items)
	case *syntax.ArrayElem:
		if n.Value != nil {
			return newerSequence([]*syntax.Word{n.Value})
		}
	case *syntax.DeclClause:
		return newerDeclaration(n)
	case *syntax.ParamExp:
		switch {
		case n.Exp != nil && strings.ContainsAny(n.Exp.Op.String(), "^,@"):
			return "${x" + n.Exp.Op.String() + "}"
		case isNegative(n.Index):
			return "${a[-1]}"
		case n.Slice != nil && isNegative(n.Slice.Length):
			return "${x:0:-1}"
		case n.Exp == nil && n.Param != nil: // a variable with a default value is meant to work in any shell
			return nameIf(slices.Contains(newerVariables, n.Param.Value), "$"+n.Param.Value)
		}
	case *syntax.Redirect:
		if n.N != nil && strings.HasPrefix(n.N.Value, "{") {
			return "{fd}>"
		}
		return nameIf(n.Op == syntax.AppAll, "&>>")
	case *syntax.BinaryCmd:
		return nameIf(n.Op == syntax.PipeAll, "|&")
	case *syntax.CaseItem:
		return nameIf(n.Op != syntax.Break, n.Op.String())
	case *syntax.CoprocClause:
		return "coproc"
	case *syntax.UnaryTest:
		return nameIf(n.Op == syntax.TsVarSet, "[[ -v")
	case *syntax.SglQuoted:
		return nameIf(n.Dollar && unicodeEscape.MatchString(n.Value), `\u`)
	}
	return ""
}

func newerSequence(words []*syntax.Word) string {
	for _, w := range words {
		switch word := escaped.ReplaceAllString(bare(w), `"`); {
		case paddedSequence.MatchString(word):
			return "{01..10}"
		case steppedSequence.MatchString(word):
			return "{1..9..2}"
		}
	}
	return ""
}

func newerCall(call *syntax.CallExpr) string {
	switch name, args := literalCall(call); name {
	case "mapfile", "readarray":
		return name
	case "wait":
		return bashOption(name, args, "", "nfp")
	case "read":
		if at := slices.Index(args, "-t"); at >= 0 && at+1 < len(args) && strings.Contains(args[at+1], ".") {
			return "read -t 0.5"
		}
		return bashOption(name, args, "ers", "Ni")
	case "shopt":
		if at := slices.IndexFunc(args, func(arg string) bool { return slices.Contains(newerOptions, arg) }); at >= 0 {
			return "shopt " + args[at]
		}
	case "test", "[":
		return nameIf(len(args) > 1 && args[0] == "-v" && args[1] != "]" && args[1] != "=", "test -v")
	case "echo":
		expandsEscapes := bashOption(name, args, "n", "e") != ""
		if expandsEscapes && slices.ContainsFunc(args, escapeEscape.MatchString) {
			return `echo -e \e`
		}
		return nameIf(expandsEscapes && slices.ContainsFunc(args, unicodeEscape.MatchString), `\u`)
	case "source", ".":
		if len(args) > 0 {
			_, isPipe := call.Args[1].Parts[0].(*syntax.ProcSubst)
			return nameIf(isPipe, "source <(…)")
		}
	case "printf":
		if len(args) > 0 && unicodeEscape.MatchString(args[0]) {
			return `\u`
		}
		return nameIf(slices.ContainsFunc(args, timeFormat.MatchString), "printf %(…)T")
	}
	return ""
}

func newerDeclaration(d *syntax.DeclClause) string {
	name := d.Variant.Value
	if name == "export" { // bash 3 already has export -n
		return ""
	}

	var options []string
	for _, arg := range d.Args {
		if arg.Name == nil && arg.Value != nil {
			options = append(options, arg.Value.Lit())
		}
	}
	return bashOption(name, options, "afFiprtx", "Aglnu")
}
