package policy

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func mustParseFile(t *testing.T, file string) *Policy {
	t.Helper()
	p, err := Parse([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return &p
}

func TestEachEmptyListGetsAWarning(t *testing.T) {
	for file, want := range map[string]string{
		`{}`:                       "",
		`{"kinds": []}`:            "-role master",
		`{"dirs": []}`:             noDirectory(),
		`{"env": {"allow": []}}`:   `"refuse": ["*"]`,
		`{"git": {"schemes": []}}`: `"schemes"`,
		`{"git": {"hosts": []}}`:   `"hosts"`,
		`{"env": {"refuse": []}}`:  "",
		`{"env": {"allow": [], "refuse": ["*"]}}`: "",
		`{"dirs": [], "images": "require"}`:       "",
		`{"git": {"hosts": []}, "kinds": ["js"]}`: "",
	} {
		got := Warnings(mustParseFile(t, file))
		if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("Warnings of %s = %q, want %q", file, got, want)
		}
	}
}

func TestRemediesForEmptyListsAllowNothing(t *testing.T) {
	empty := mustParseFile(t, `{"dirs": [], "env": {"allow": []}}`)
	mended := mustParseFile(t, `{"dirs": ["`+noDirectory()+`"], "env": {"refuse": ["*"]}}`)

	for _, task := range []tasks.Task{{Dir: t.TempDir()}, {Env: map[string]string{"A": "b"}}} {
		if err := empty.Check(&task); err != nil {
			t.Errorf("with empty lists, Check(%+v) = %v, want nil", task, err)
		}
		if mended.Check(&task) == nil {
			t.Errorf("with the remedies, Check(%+v) = nil, want a refusal", task)
		}
	}
}

func TestWrongTypeIsNamedAsInTheFile(t *testing.T) {
	_, err := Parse([]byte("{\n\"limits\": {\"memory_bytes\": \"1G\"}}"))
	const want = "line 2: limits.memory_bytes is a string, expected a whole number"
	if err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("Parse = %v, want %q", err, want)
	}
}
