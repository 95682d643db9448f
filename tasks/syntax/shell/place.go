package shell

import (
	"errors"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// A Place is a position in a line at which a value is inserted. It says what else the line needs
// there, so that the shell reads the value as text. At the zero Place, single quotes are enough.
type Place struct {
	// Before and After go around the value in its single quotes. They suspend the quoting that the
	// line has at this place, for example by closing and reopening a double quote.
	Before, After string

	// IsLiteral says that the shell interprets nothing here, not even quotes. That is so in a
	// here-document with a quoted delimiter, and in a comment.
	IsLiteral bool

	backquotes int    // how many pairs surround the place
	isOneLine  bool   // a line break could end the here-document or comment
	delimiter  string // of the here-document
	follows    string // a character before the place that would combine with an opening quote
}

// Places returns the place between each two consecutive texts, which make up a line together with
// the values. If the line can't be parsed, it returns zero Places.
func Places(texts []string) []Place {
	var line string
	var offsets []int
	for _, text := range texts[:len(texts)-1] {
		line += strings.ToValidUTF8(text, "\uFFFD") // as parse would, which moves the offsets
		offsets = append(offsets, len(line))
		line += Placeholder
	}
	s := parse(line + texts[len(texts)-1])

	places := make([]Place, len(offsets))
	for i, offset := range offsets {
		if s.file != nil {
			places[i] = s.placeAt(offset)
		}
	}
	return places
}

// quoting is the quoting in effect at a place. It starts afresh in each command substitution.
type quoting struct {
	open, close string // the innermost quotes
	isExpanded  bool   // inside double quotes, or a here-document without a quoted delimiter
	isNested    bool   // inside such a here-document or a quoted ${…}, where no quote can end that
	guard       string // keeps a value in such a ${…} from being read as a pattern
	isLiteral   bool
}

// placeAt returns the place of the Placeholder at an offset.
func (s script) placeAt(offset int) (p Place) {
	contains := func(n syntax.Node) bool {
		middle := uint(offset + len(Placeholder)/2) // positions in backquotes can be slightly off
		return n.Pos().Offset() <= middle && middle < n.End().Offset()
	}

	var q quoting
	s.walk(func(n syntax.Node) bool {
		if !contains(n) {
			return true // a here-document may lie outside its statement
		}

		switch n := n.(type) {
		case *syntax.SglQuoted:
			q.open, q.close = "'", "'"
			if n.Dollar {
				q.open = "$'"
			}
		case *syntax.DblQuoted:
			q.open, q.close = `"`, `"`
			q.isExpanded = true
		case *syntax.ParamExp:
			if !n.Short && q.isExpanded {
				q = quoting{isExpanded: true, isNested: true, guard: `"`}
			}
		case *syntax.ArithmExp, *syntax.ProcSubst:
			q = quoting{}
		case *syntax.CmdSubst:
			q = quoting{}
			if n.Backquotes {
				p.backquotes++
			}
		case *syntax.Comment:
			q = quoting{isLiteral: true}
			p.isOneLine = true
		case *syntax.Redirect:
			if n.Hdoc != nil && contains(n.Hdoc) {
				isQuoted := strings.ContainsAny(s.source(n.Word), `'"\`)
				q = quoting{isLiteral: isQuoted, isExpanded: !isQuoted, isNested: !isQuoted}
				p.isOneLine = true
				p.delimiter = strings.ReplaceAll(unquoted(n.Word.Parts), `\`, "")
			}
		}
		return true
	})

	p.suspend(q, s.text[:offset])
	return p
}

// suspend sets the fields that depend on the quoting q. before is the line up to the place.
func (p *Place) suspend(q quoting, before string) {
	p.IsLiteral = q.isLiteral
	p.Before, p.After = q.close, q.open
	if q.isNested {
		p.Before += q.guard + `$(printf %s `
		p.After = ")" + q.guard + p.After
	}

	isInQuotes := q.close != "" && !q.isNested
	switch {
	case q.isLiteral, isInQuotes && q.open == "'":
	case strings.HasSuffix(before, `\`) && p.backquotes > 0:
		p.follows = "a backslash"
	case endsInEscape(before):
		p.Before = `\` + p.Before
	case !isInQuotes && strings.HasSuffix(before, "$") && !endsInEscape(before[:len(before)-1]):
		p.follows = "a $"
	}
}

// AfterSpace returns the place for a further value, which a space separates from the value at p.
func (p Place) AfterSpace() Place {
	p.Before = strings.TrimPrefix(p.Before, `\`)
	p.follows = ""
	return p
}

// endsInEscape reports whether text ends in a backslash that applies to the next character.
func endsInEscape(text string) bool {
	return (len(text)-len(strings.TrimRight(text, `\`)))%2 == 1
}

var backquoteEscaper = strings.NewReplacer(`\`, `\\`, "`", "\\`")

// Escape returns value with the escapes that the backquotes around p will remove.
func (p Place) Escape(value string) string {
	for range p.backquotes {
		value = backquoteEscaper.Replace(value)
	}
	return value
}

// Check returns an error if no quoting makes the shell read value as text at p.
func (p Place) Check(value string, needsQuotes bool) error {
	switch {
	case p.isOneLine && strings.Contains(value, "\n"):
		return errors.New("the input has a line break, which can't be put in a here-document or a comment")
	case p.delimiter != "" && strings.TrimLeft(value, "\t") == p.delimiter:
		return errors.New("the input would end the here-document")
	case p.follows != "" && needsQuotes:
		return errors.New("the input needs quotes, which can't follow " + p.follows)
	}
	return nil
}
