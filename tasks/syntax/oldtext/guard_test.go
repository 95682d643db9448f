package oldtext

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// sentence matches a field that has a sentence for people, and a constant that is a part of one.
	sentence = regexp.MustCompile(`\.(Waits|Error|Message|Notice|LeftOut|Problem)$|^(o|out|outcome)\.Text$|^(phrase|wire)\.\w+(Text|Prefix)$`)
	// search matches the functions that look into a text.
	search = regexp.MustCompile(`^strings\.(Contains|Has|Cut|Index|LastIndex|Split|Fields|Trim(Pre|Suf)fix|Replace)|^fmt\.Sscan|\.(Match|Find\w*)String`)
	// scriptSearch matches both in JavaScript.
	scriptSearch = regexp.MustCompile(`\b(waits|error|message|notice|left_out|problem)\??\.(startsWith|endsWith|includes|indexOf|match|split|replace)\([^)]*\)` +
		`|\.(test|exec)\([\w.?]*\b(waits|error|message|notice|left_out|problem)\b`)
)

// allowed has the searches that take no fact from a wording.
var allowed = []string{
	// These avoid saying something twice.
	`strings.HasPrefix(t.Error, words)`,
	`error.startsWith(words)`,
	`strings.HasPrefix(t.Error, "timed out")`,
	`strings.TrimPrefix(t.Error, "timed out")`,
	`strings.Contains(t.Error, n.Text)`,
	`strings.Contains(t.Notice, n.Text)`,
	`strings.Contains(report.Problem, lacksSpace)`,
	`strings.TrimSuffix(out.Text, remedy)`,
	`strings.TrimSuffix(t.Error, t.Cause.OrZero().SetupWarning)`,
	`strings.TrimSuffix(t.Notice, t.Cause.OrZero().SetupWarning)`,

	// These read the last line of a user's setup, which the error quotes.
	`missingFile.MatchString(t.Error)`,
	`strings.Contains(t.Error, path.Base(w))`,

	// These lay out a line.
	`strings.Cut(out.Text, "; hint: ")`,
	`strings.Contains(o.Text, "(default")`,
	`strings.Cut(keepers.Problem, "; ")`,
	`strings.HasSuffix(e.Message, "?")`,
	`strings.HasPrefix(e.Message, functionPrefix)`,
}

// searchesIn returns the expressions of a source file that look into a sentence, or compare it with a wording.
func searchesIn(t *testing.T, name, source string) (found []string) {
	if path.Ext(name) == ".js" {
		return scriptSearch.FindAllString(source, -1)
	}

	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}

	for node := range ast.Preorder(file) {
		switch e := node.(type) {
		case *ast.CallExpr:
			if slices.ContainsFunc(e.Args, isSentence) && search.MatchString(types.ExprString(e.Fun)) {
				found = append(found, types.ExprString(e))
			}
		case *ast.BinaryExpr:
			compares := e.Op == token.EQL || e.Op == token.NEQ
			if compares && isSentence(e.X) && isWording(e.Y) {
				found = append(found, types.ExprString(e))
			}
		}
	}
	return found
}

func isSentence(e ast.Expr) bool {
	_, isField := e.(*ast.SelectorExpr)
	return isField && sentence.MatchString(types.ExprString(e))
}

func isWording(e ast.Expr) bool {
	literal, ok := e.(*ast.BasicLit)
	if !ok {
		return isSentence(e)
	}
	return literal.Kind == token.STRING && literal.Value != `""`
}

func isGuarded(name string) bool {
	if path.Dir(name) == "agent/ui/page" {
		return path.Ext(name) == ".js"
	}
	isTest := strings.HasSuffix(name, "_test.go") || path.Dir(name) == "agent/internal/agentlab"
	return path.Ext(name) == ".go" && !isTest
}

func TestNoOtherCodeParsesSentences(t *testing.T) {
	root := os.DirFS("../../..")
	check := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !isGuarded(name) {
			return err
		}

		source, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		for _, found := range searchesIn(t, name, string(source)) {
			if !slices.Contains(allowed, found) {
				t.Errorf("%s: %s parses a sentence; give the fact a code or a field, as in tasks.Wait", name, found)
			}
		}
		return nil
	}

	for _, dir := range []string{"agent", "command", "membership", "tasks"} {
		if err := fs.WalkDir(root, dir, check); err != nil {
			t.Fatal(err)
		}
	}
}

func TestGuardFindsParsing(t *testing.T) {
	for code, name := range map[string]string{
		`strings.HasPrefix(run.Waits, "every ")`:       "a.go",
		`strings.CutPrefix(text, phrase.ProgressText)`: "a.go",
		`pattern.FindStringSubmatch(t.Error)`:          "a.go",
		`e.Message == "no leader"`:                     "a.go",
		`t.waits?.includes('worker')`:                  "a.js",
		`/^halted/.test(t.error)`:                      "a.js",
	} {
		if got := searchesIn(t, name, "package p; var _ = "+code); len(got) != 1 {
			t.Errorf("the guard finds %q in %s, want one search", got, code)
		}
	}
}
