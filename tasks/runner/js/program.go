package js

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/dop251/goja"
	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/file"
	"github.com/dop251/goja/parser"
)

// fileName is the name of the source in stacks.
const fileName = "task.js"

// maxNesting bounds the depth of brackets in a source, because the parser recurses and
// a full stack would end the process.
const maxNesting = 2000

// Program is a compiled source. It is constant, and safe for concurrent use.
type Program struct {
	code  *goja.Program
	shift int // the number of bytes that were added at the start of line 1
}

// SyntaxError says why a source is not JavaScript.
type SyntaxError struct {
	Line, Column int // from 1; the column in bytes
	Text         string
}

// Error returns one line with the position.
func (e *SyntaxError) Error() string {
	return oneLine(fmt.Sprintf("SyntaxError: %s", e.Text)) + fmt.Sprintf(" (at line %d:%d)", e.Line, e.Column)
}

// Compile compiles a source. It tries the source as an
// expression first, because a function without a name is not a valid program. If
// the source is not JavaScript, the error is a *SyntaxError.
func Compile(source string) (p *Program, err error) {
	defer func() {
		if r := recover(); r != nil { // a panic in the compiler
			p, err = nil, errors.New(oneLine(fmt.Sprintf("can't compile the script: %v", r)))
		}
	}()

	if err := checkNesting(source); err != nil {
		return nil, err
	}

	p, asExpression := compileExpression(source)
	if asExpression == nil {
		return p, nil
	}

	p, asProgram := compileProgram(source)
	if asProgram == nil {
		return p, nil
	}

	// Report the error that comes later in the source. The form that parsed further is the one that
	// the user meant.
	order := cmp.Or(asExpression.Line-asProgram.Line, asExpression.Column-asProgram.Column)
	if order > 0 {
		return nil, explain(source, asExpression)
	}
	return nil, explain(source, asProgram)
}

// compileExpression parses the source as the only element of a list, and compiles that
// element.
func compileExpression(source string) (*Program, *SyntaxError) {
	const before, after = "[", "\n]"
	source = strings.TrimRight(source, "; \t\r\n")
	tree, err := parse(before + source + after)
	if err != nil {
		switch lines := 1 + strings.Count(source, "\n"); {
		case err.Line > lines: // the error is in the closing bracket that was added
			err = &SyntaxError{
				Line:   lines,
				Column: len(source) - strings.LastIndexByte(source, '\n'),
				Text:   "Unexpected end of input",
			}
		case err.Line == 1:
			err.Column -= len(before)
		}
		return nil, err
	}

	if statement, ok := tree.Body[0].(*ast.ExpressionStatement); ok && len(tree.Body) == 1 {
		list, ok := statement.Expression.(*ast.ArrayLiteral)
		if ok && len(list.Value) == 1 && isExpression(list.Value[0]) {
			statement.Expression = list.Value[0]
			return compileTree(tree, len(before))
		}
	}
	return nil, &SyntaxError{Line: 1, Column: 0, Text: "this is not an expression"}
}

// isExpression reports whether an element of a list is valid outside of the list.
func isExpression(element ast.Expression) bool {
	_, spread := element.(*ast.SpreadElement)
	return element != nil && !spread
}

func compileProgram(source string) (*Program, *SyntaxError) {
	tree, err := parse(source)
	if err != nil {
		return nil, err
	}
	if len(tree.Body) == 0 {
		return nil, &SyntaxError{Line: 1, Column: 1, Text: "the script is empty: expected a function"}
	}
	return compileTree(tree, 0)
}

// parse parses text as a program. It disables source maps, because the parser would read them from
// files.
func parse(text string) (*ast.Program, *SyntaxError) {
	tree, err := parser.ParseFile(nil, fileName, text, 0, parser.WithDisableSourceMaps)
	if err == nil {
		return tree, nil
	}

	var list parser.ErrorList
	if errors.As(err, &list) && len(list) > 0 {
		first := list[0]
		return nil, at(first.File.Position(first.Offset), first.Message)
	}
	return nil, at(file.Position{Line: 1, Column: 1}, err.Error())
}

func compileTree(tree *ast.Program, shift int) (*Program, *SyntaxError) {
	code, failed := goja.CompileAST(tree, false)
	if failed == nil {
		return &Program{code: code, shift: shift}, nil
	}

	var syntax *goja.CompilerSyntaxError
	if !errors.As(failed, &syntax) || syntax.File == nil {
		return nil, at(file.Position{Line: 1, Column: 1}, failed.Error())
	}

	err := at(syntax.File.Position(syntax.Offset), syntax.Message)
	if err.Line == 1 {
		err.Column -= shift
	}
	return nil, err
}

func at(p file.Position, text string) *SyntaxError {
	return &SyntaxError{Line: p.Line, Column: p.Column, Text: text}
}

// checkNesting returns an error if brackets nest deeper than maxNesting. It also counts
// the brackets in strings, because real sources stay far below the limit.
func checkNesting(source string) error {
	depth := 0
	line := 1
	start := 0
	for i := range len(source) {
		switch source[i] {
		case '(', '[', '{':
			depth++
			if depth > maxNesting {
				return &SyntaxError{
					Line:   line,
					Column: i - start + 1,
					Text:   fmt.Sprintf("brackets nest more than %d deep", maxNesting),
				}
			}
		case ')', ']', '}':
			depth = max(depth-1, 0)
		case '\n':
			line = line + 1
			start = i + 1
		}
	}
	return nil
}
