package shell

import (
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// Path is a piece of a command that may be a file name.
type Path struct {
	Name     string
	IsOutput bool // a redirection writes to it
}

// maxNesting is how many levels of commands inside quoted words are parsed, as in sh -c 'wc <FILE'.
const maxNesting = 3

// Paths returns the parts of a line or an argument that may be paths, as in --data=FILE, -IDIR or python -c 'open("FILE")'.
// They may repeat.
func Paths(line string) []Path { return appendPaths(nil, line, maxNesting) }

func appendPaths(paths []Path, line string, levels int) []Path {
	if levels == 0 || !strings.ContainsAny(line, `'">`) {
		return appendPieces(paths, line)
	}

	s := parse(line)
	if s.file == nil {
		return appendPieces(paths, line)
	}

	var output *syntax.Word
	s.walk(func(n syntax.Node) bool {
		if r, ok := n.(*syntax.Redirect); ok && strings.Contains(r.Op.String(), ">") {
			output = r.Word
		}

		if w, ok := n.(*syntax.Word); ok {
			paths = appendWord(paths, w, w == output, levels)
		}
		return true
	})
	return paths
}

func appendWord(paths []Path, w *syntax.Word, isOutput bool, levels int) []Path {
	word := unquoted(w.Parts)
	if word == "" {
		return paths
	}

	paths = append(paths, Path{Name: word, IsOutput: isOutput})
	if isOutput {
		return paths
	}

	for _, part := range w.Parts {
		_, isBare := part.(*syntax.Lit)
		if inner := unquoted([]syntax.WordPart{part}); !isBare && inner != word && inner != "" { // as in --data="my file"
			paths = append(paths, Path{Name: inner})
		}
	}
	return appendPaths(paths, word, levels-1)
}

var stringLiteral = text.MustCompile(`'[^']*'|"[^"]*"`)

// appendPieces appends the possible paths in code, which may be in any language. They are its
// string literals, and the pieces between its punctuation.
func appendPieces(paths []Path, code string) []Path {
	for _, literal := range stringLiteral.FindAllString(code, -1) {
		paths = append(paths, Path{Name: literal[1 : len(literal)-1]})
	}

	isPunctuation := func(r rune) bool { return strings.ContainsRune(" \t\r\n'\"`=,;|&<>()[]", r) }
	for piece := range strings.FieldsFuncSeq(code, isPunctuation) {
		if len(piece) > 2 && piece[0] == '-' && piece[2] == '/' {
			piece = piece[2:]
		}
		paths = append(paths, Path{Name: piece})
	}
	return paths
}
