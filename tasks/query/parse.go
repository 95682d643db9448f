package query

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
)

// These constants limit the size of an expression. The parser recurses at each bracket, so
// MaxSourceBytes also bounds its stack.
const (
	MaxSourceBytes = 4096
	MaxTerms       = 1000 // names, values, operators and calls
	MaxDepth       = 100  // levels of nesting; a chain of "and", "or", "+" or dots counts as one
)

// parse returns the syntax tree of src.
func parse(src string) (ast.Node, error) {
	switch {
	case len(src) > MaxSourceBytes:
		return nil, fmt.Errorf("query: %d bytes long, but the limit is %d; hint: shorten it, or add a field to the hosts' data and test that", len(src), MaxSourceBytes)
	case !utf8.ValidString(src):
		return nil, errors.New("query: not valid UTF-8; hint: retype it")
	case strings.TrimSpace(src) == "":
		return nil, errors.New(`query: empty; hint: write a condition such as data.gpu == "a100"`)
	}

	tree, err := parser.Parse(src)
	if err != nil {
		var at *file.Error
		if !errors.As(err, &at) {
			return nil, errorAt(src, 0, err.Error())
		}
		return nil, errorAt(src, at.From, explainSyntax(at.Message))
	}
	return tree.Node, nil
}

// errorAt returns an error about the character at index from of src.
func errorAt(src string, from int, what string) error {
	what = shorten(oneLine(what), 300)
	at := (&file.Error{Location: file.Location{From: from}}).Bind(file.NewSource(src))
	if at.Line > 1 {
		return fmt.Errorf("query: line %d, column %d: %s", at.Line, at.Column+1, what)
	}
	return fmt.Errorf("query: column %d: %s", at.Column+1, what)
}

// oneLine replaces characters that are not printable.
func oneLine(s string) string {
	return strings.Map(func(r rune) rune {
		if r == ' ' || unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, s)
}

// token matches the parser's message about an unexpected token.
var token = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^unexpected token \w+\("(.*)"\)$`) })

// explainSyntax adds a remedy to a message of the parser.
func explainSyntax(m string) string {
	if match := token().FindStringSubmatch(m); match != nil {
		unexpected := match[1]
		switch unexpected {
		case "=":
			return `unexpected "="; hint: write == to compare`
		case "&":
			return `unexpected "&"; hint: write "and" or "&&"`
		case ")", "]", "}":
			return fmt.Sprintf("unexpected %q: it has no opening bracket, or a value is missing before it", unexpected)
		}
		return fmt.Sprintf(`unexpected "%s"; hint: join conditions with "and" or "or", and put strings in quotes`, shorten(unexpected, 40))
	}

	switch {
	case m == "unexpected token EOF", m == "unexpected end of expression":
		return "unexpected end: a value or a closing bracket is missing"
	case strings.HasPrefix(m, "literal not terminated"):
		return "a string is missing its closing quote"
	case strings.HasPrefix(m, "Operator (") && strings.Contains(m, "??"):
		return "?? can't be mixed with other operators; hint: put it in parentheses, as in (data.n ?? 0) > 1"
	case strings.HasPrefix(m, "invalid integer literal"), strings.HasPrefix(m, "integer literal is too large"):
		return "the integer doesn't fit in 64 bits; hint: write it with a decimal point to compare approximately"
	case strings.HasPrefix(m, "invalid float literal"), strings.HasPrefix(m, "float literal is too large"):
		return tooLarge
	case strings.HasPrefix(m, "invalid hex literal"), strings.HasPrefix(m, "invalid binary literal"), strings.HasPrefix(m, "invalid octal literal"):
		return "not a number of at most 64 bits; hint: write it in decimal"
	case m == "expected name":
		return "a name is missing after the dot; hint: for an index, write data.list[0]"
	case strings.HasPrefix(m, "expected at least"):
		return "a condition is missing; hint: write any(data.disks, .size > 100)"
	case strings.HasPrefix(m, "unrecognized character"):
		return m + `; hint: put strings in straight quotes`
	case strings.HasPrefix(m, "compilation failed: expression exceeds"):
		return tooManyTerms
	}
	return m
}

const tooLarge = "the number is out of range (the largest is about 1.8e308)"

const tooManyTerms = "too many terms (at most 1000); hint: use in with a list, or add a field to the hosts' data and test that"
