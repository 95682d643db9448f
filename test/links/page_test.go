package links

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
)

// page is what a Markdown file offers to links, and where its own links lead.
type page struct {
	anchors []string
	links   []string
}

func parsePage(source []byte) page {
	var p page
	root := parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(source)

	eachNode(root, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.Heading:
			p.addHeading(textOf(n, source))
		case *ast.Link:
			p.links = append(p.links, n.Destination.Value(source))
		case *ast.Image:
			p.links = append(p.links, n.Destination.Value(source))
		}
	})
	return p
}

// addHeading adds the anchor that GitHub gives a heading. A repeated heading gets a number.
func (p *page) addHeading(title string) {
	base := strings.Map(anchorRune, strings.ToLower(title))

	anchor := base
	for i := 1; slices.Contains(p.anchors, anchor); i++ {
		anchor = fmt.Sprintf("%s-%d", base, i)
	}
	p.anchors = append(p.anchors, anchor)
}

func anchorRune(r rune) rune {
	switch {
	case r == ' ':
		return '-'
	case r == '-', r == '_', unicode.IsLetter(r), unicode.IsDigit(r):
		return r
	}
	return -1
}

func textOf(n ast.Node, source []byte) string {
	var b bytes.Buffer
	eachNode(n, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.Text:
			b.WriteString(n.Value.Value(source))
		case *ast.CodeSpan:
			b.WriteString(n.Value.Value(source))
		}
	})
	return b.String()
}

func eachNode(n ast.Node, visit func(ast.Node)) {
	visit(n)
	for child := n.FirstChild(); child != nil; child = child.NextSibling() {
		eachNode(child, visit)
	}
}

func TestParserFindsAnchorsAndLinksOutsideCode(t *testing.T) {
	p := parsePage([]byte("# The `-in` option, again\n## A\n## A\n\n[x\ny](a.md#b) ![z](c.png) `[no](d)`\n\n    # no [no](e)\n"))

	if want := []string{"the--in-option-again", "a", "a-1"}; !slices.Equal(p.anchors, want) {
		t.Errorf("anchors are %q; want %q", p.anchors, want)
	}
	if want := []string{"a.md#b", "c.png"}; !slices.Equal(p.links, want) {
		t.Errorf("links are %q; want %q", p.links, want)
	}
}
