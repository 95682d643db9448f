package submit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestFilesWithByteOrderMark(t *testing.T) {
	dir := t.TempDir()
	save := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for name, enc := range map[string]func(string) string{"UTF-8": func(s string) string { return "\ufeff" + s }, "UTF-16": cmdtest.UTF16File} {
		r, _, err := requestOf(t, "", "-task", save("t", enc(`{"kind":"command","argv":["x"]}`)))
		if err != nil || r.Task.Argv[0] != "x" {
			t.Errorf("%s: -task: %v", name, err)
		}
		if r, _, err := requestOf(t, "", "-js", "@"+save("j", enc("x=>x"))); err != nil || r.Task.Source != "x=>x" {
			t.Errorf("%s: -js: %v", name, err)
		}
		var d agentcmd.DataValue
		if err := d.Set("@" + save("d", enc(`{"a":1}`))); err != nil || d.String() != `{"a":1}` {
			t.Errorf("%s: -data: %s, %v", name, d.Raw, err)
		}
		o, err := agentcmd.ParseAgent([]string{"-config", save("c", enc(`{"name":"n"}`))}, func(string) string { return "" })
		if err != nil || o.Name != "n" {
			t.Errorf("%s: -config: %v", name, err)
		}
	}
	_, _, err := requestOf(t, "", "-task", save("bad", "{\n\"kind\":\"M\xfc\"}"))
	if want := "bad: line 2 isn't UTF-8"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("-task in a code page: %v, want %q", err, want)
	}
	_, _, err = requestOf(t, "", "-task", save("bad", "{\n\"kind\":x}"))
	if want := "bad: invalid JSON at line 2: "; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("-task that is no JSON: %v, want %q", err, want)
	}
}
