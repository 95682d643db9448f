package main

import (
	"fmt"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/parser"
)

// inlineLink captures the text and the destination of a link. It also matches code such as f[T](x).
var inlineLink = regexp.MustCompile(`\[([^][]*)\]\(([^()\s]+)\)`)

// replaceSourceLinks returns the content of a page without links to files that are not shipped.
func replaceSourceLinks(page string, content []byte) []byte {
	files := linkedFiles(page, content)

	return inlineLink.ReplaceAllFunc(content, func(link []byte) []byte {
		match := inlineLink.FindSubmatch(link)
		label, file := string(match[1]), files[string(match[2])]

		switch {
		case file == "" || isShipped(file):
			return link
		case strings.HasSuffix("/"+file, "/"+strings.Trim(label, "`")): // the label is the file's name
			return fmt.Appendf(nil, "`%s` in the source code", file)
		}
		return fmt.Appendf(nil, "%s (`%s` in the source code)", label, file)
	})
}

// linkedFiles returns the path in the checkout for the destination of each link or picture that leads to another file.
func linkedFiles(page string, content []byte) map[string]string {
	files := map[string]string{}
	add := func(destination string) {
		if u, err := url.Parse(destination); err == nil && u.Scheme == "" && u.Path != "" {
			files[destination] = path.Join(path.Dir(page), u.Path)
		}
	}

	root := parser.New().Parse(content)
	_ = ast.Walk(root, func(n ast.Node, _ bool) (ast.WalkStatus, error) { // only this function could return an error
		switch n := n.(type) {
		case *ast.Link:
			add(n.Destination.Str(content))
		case *ast.Image:
			add(n.Destination.Str(content))
		}
		return ast.WalkContinue, nil
	})
	return files
}
