package shell

import (
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// These limits protect the stack of the recursive parser. Linux wouldn't pass a longer command line
// to a shell anyway.
const (
	maxLineBytes = 128 << 10
	maxBrackets  = 10_000
)

// Placeholder stands for an input in a line. It is valid as a word, a name and an operand, and means nothing special.
const Placeholder = "_scagent_input_"

// script is a parsed line.
type script struct {
	text string
	file *syntax.File // nil if the line could not be parsed
}

// parse parses line as bash or, failing that, as POSIX sh, which also accepts ((a); b).
func parse(line string) script {
	if s := parseAs(syntax.LangBash, line); s.file != nil {
		return s
	}
	return parseAs(syntax.LangPOSIX, line)
}

func parseAs(language syntax.LangVariant, line string) script {
	brackets := strings.Count(line, "(") + strings.Count(line, "{") + strings.Count(line, "[")
	if line == "" || len(line) > maxLineBytes || brackets > maxBrackets {
		return script{}
	}

	defer func() { recover() }() // a panic in the parser must not crash the agent

	line = strings.ToValidUTF8(line, "\uFFFD") // shells accept any bytes
	parser := syntax.NewParser(syntax.Variant(language), syntax.KeepComments(true))

	file, err := parser.Parse(strings.NewReader(line), "")
	if err != nil {
		return script{}
	}
	return script{text: line, file: file}
}

// walk visits the nodes, parents first. It skips the children of a node for which visit returns false.
func (s script) walk(visit func(syntax.Node) bool) {
	if s.file != nil {
		syntax.Walk(s.file, func(n syntax.Node) bool { return n == nil || visit(n) })
	}
}

// has reports whether any node matches.
func (s script) has(matches func(syntax.Node) bool) (found bool) {
	s.walk(func(n syntax.Node) bool {
		found = found || matches(n)
		return !found
	})
	return found
}

// source returns a node as it was typed.
func (s script) source(n syntax.Node) string {
	end := min(n.End().Offset(), uint(len(s.text)))
	return s.text[min(n.Pos().Offset(), end):end]
}

// unquoted returns a word without its quotes. Backslashes stay, and each expansion becomes a dollar sign.
func unquoted(parts []syntax.WordPart) string {
	var word strings.Builder
	for _, part := range parts {
		switch part := part.(type) {
		case *syntax.Lit:
			word.WriteString(part.Value)
		case *syntax.SglQuoted:
			word.WriteString(part.Value)
		case *syntax.DblQuoted:
			word.WriteString(unquoted(part.Parts))
		default:
			word.WriteString("$")
		}
	}
	return word.String()
}

// bare returns the unquoted literal text of w. Each quoted part and each expansion is replaced by
// one double quote character.
func bare(w *syntax.Word) string {
	var word strings.Builder
	for _, part := range w.Parts {
		if literal, ok := part.(*syntax.Lit); ok {
			word.WriteString(literal.Value)
		} else {
			word.WriteString(`"`)
		}
	}
	return word.String()
}
