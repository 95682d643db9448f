//go:build integration

package openapi

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
)

// file is where a failure is mended.
const file = "agent/api/server/openapi.json"

var loadDocument = sync.OnceValues(func() (*openapi3.T, error) {
	answer := httptest.NewRecorder()
	server.NewHandler(nil, server.Options{}).ServeHTTP(answer, httptest.NewRequest("GET", "/v1/openapi.json", nil))
	return openapi3.NewLoader().LoadFromData(answer.Body.Bytes())
})

// document returns the answer to GET /v1/openapi.json. The caller must not change it.
func document(t *testing.T) *openapi3.T {
	t.Helper()

	doc, err := loadDocument()
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return doc
}

// words returns the descriptions of the constants that a schema allows, by constant.
func words(doc *openapi3.T, schemaName string) map[string]string {
	described := map[string]string{}
	for _, choice := range doc.Components.Schemas[schemaName].Value.OneOf {
		word, _ := choice.Value.Const.(string)
		described[word] = choice.Value.Description
	}
	return described
}

// checkWords fails the test unless a schema allows exactly the wanted constants.
func checkWords(t *testing.T, schemaName string, want []string) {
	t.Helper()

	described := words(document(t), schemaName)
	for _, word := range want {
		if described[word] == "" {
			t.Errorf("%s does not describe %q; add it to the schema %s", file, word, schemaName)
		}
	}

	for word := range described {
		if !slices.Contains(want, word) {
			t.Errorf("the schema %s in %s has %q, which the code does not have", schemaName, file, word)
		}
	}
}

// inspect calls visit for each node of the Go files below a directory of the module, without tests.
func inspect(t *testing.T, dir string, visit func(ast.Node)) {
	t.Helper()

	err := filepath.WalkDir(filepath.Join("../..", dir), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}

		parsed, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(parsed) {
			visit(node)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// appendText appends the value of an expression if that is a string literal.
func appendText(texts []string, e ast.Expr) []string {
	literal, ok := e.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return texts
	}

	text, _ := strconv.Unquote(literal.Value) // the parser has checked it
	return append(texts, text)
}

// constants returns the string constants of package api whose names match a pattern.
func constants(t *testing.T, pattern string) []string {
	t.Helper()

	var values []string
	inspect(t, "agent/api", func(node ast.Node) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok || len(spec.Values) != 1 {
			return
		}
		if matches, _ := filepath.Match(pattern, spec.Names[0].Name); matches {
			values = appendText(values, spec.Values[0])
		}
	})

	if len(values) == 0 {
		t.Fatalf("package api has no constant %s", pattern)
	}
	return values
}

// literalCodes returns the codes that errors of the agent spell out, in place of a constant.
func literalCodes(t *testing.T) []string {
	t.Helper()

	var codes []string
	inspect(t, "agent", func(node ast.Node) {
		literal, ok := node.(*ast.CompositeLit)
		if !ok || lastName(literal.Type) != "Error" {
			return
		}

		for _, element := range literal.Elts {
			if field, ok := element.(*ast.KeyValueExpr); ok && lastName(field.Key) == "Code" {
				codes = appendText(codes, field.Value)
			}
		}
	})
	return codes
}

// lastName returns Name for the expressions Name and pkg.Name, and otherwise "".
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

func TestDocumentIsValidOpenAPI(t *testing.T) {
	if err := document(t).Validate(t.Context()); err != nil {
		t.Errorf("%s: %v", file, err)
	}
}

func TestDocumentHasEachErrorCode(t *testing.T) {
	checkWords(t, "ErrorCode", append(constants(t, "Code[A-Z]*"), literalCodes(t)...))
}

func TestDocumentHasEachReasonOfTasks(t *testing.T) {
	var reasons []string
	for code := tasks.OK; !strings.HasPrefix(code.String(), "code_"); code++ {
		reasons = append(reasons, code.String())
	}
	checkWords(t, "Reason", reasons)
}

func TestDocumentHasEachTypeOfStreamEvents(t *testing.T) {
	described := document(t).Components.Schemas["StreamEvent"].Value.Properties["type"].Value.Enum
	for _, name := range constants(t, "Stream[A-Z]*") {
		if !slices.Contains(described, any(name)) {
			t.Errorf("%s does not have the type %q; add it to the schema StreamEvent", file, name)
		}
	}
}

func TestDocumentHasEachHeader(t *testing.T) {
	described := map[string]bool{}
	for _, item := range document(t).Paths.Map() {
		for _, operation := range item.Operations() {
			for _, p := range operation.Parameters {
				described[p.Value.Name] = true
			}
			for _, response := range operation.Responses.Map() {
				for name := range response.Value.Headers {
					described[name] = true
				}
			}
		}
	}

	for _, name := range constants(t, "*Header") {
		if !described[name] {
			t.Errorf("%s does not describe the header %s; add it to its routes", file, name)
		}
	}
}
