package delivery

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzOutputs writes the files of a worker, one on each line as NAME|TYPE|CONTENT. Nothing may be written
// outside of the directory.
func FuzzOutputs(f *testing.F) {
	for _, s := range []string{"a/b|f|x", "../x|f|x", "/x|f|x", "l|symlink|../other\nl/x|f|x", "l|symlink|.\nl/l|symlink|../../other", "d|dir|\nd/x|f|1", "d|dir|\nd|symlink|..\nd/x|f|1",
		"a|symlink|b/../../..\nb|symlink|c\nc|dir|", "a\x1b|f|", "x|f|1\nx/y|f|2", ".|dir|", "l|symlink|/etc", "l|symlink|x\nl|f|y\nx|f|z", "a|weird|", "w1/../../x|f|", strings.Repeat("d/", 120) + "x|f|1"} {
		f.Add(s, "w1")
	}
	f.Add("x|f|1", "")
	f.Fuzz(func(t *testing.T, text, name string) {
		bounds.Input(t, text, name)
		var files []api.OutputStatus
		for line := range strings.SplitSeq(text, "\n") {
			if row := strings.SplitN(line, "|", 3); len(row) == 3 && len(files) < 8 {
				file := api.OutputStatus{Name: row[0], Type: row[1], Mode: 0o755, ContentBase64: []byte(row[2]), Size: int64(len(row[2]))}
				if file.Type == "f" {
					file.Type = ""
				}
				files = append(files, file)
			}
		}
		base := t.TempDir()
		dir, other := filepath.Join(base, "out"), filepath.Join(base, "other")
		if err := os.Mkdir(other, 0o755); err != nil {
			t.Fatal(err)
		}
		sub := ""
		if name != "" {
			sub = label.NewWorkers(&api.Submitted{}).Directory(&api.StreamEvent{Worker: name, WorkerID: "abcdefghijklmnopqrstuvwxyz"})
		}
		defer bounds.Check(t)()
		w := newReceiver(t, Config{Agent: &client.Client{}, Dir: dir})
		if err := writeFiles(t, w, sub, files...); err != nil {
			if n := len(printable.Text(err.Error())); n == 0 || n > 16<<10 {
				t.Errorf("%s: the error is %d bytes long: %.200q", text, n, err)
			}
		}
		entries, err := os.ReadDir(base)
		inOther, err2 := os.ReadDir(other)
		if err != nil || err2 != nil || len(entries) > 2 || len(inOther) > 0 {
			t.Errorf("%q wrote to %v, %v, %v %v", text, entries, inOther, err, err2)
		}
		filepath.WalkDir(dir, func(p string, e os.DirEntry, err error) error {
			if err != nil {
				return nil
			}
			if to, err := filepath.EvalSymlinks(p); err == nil && to != dir && !strings.HasPrefix(to, dir+"/") {
				t.Errorf("%s leads to %s", p, to)
			}
			return nil
		})
		if rel := path.Clean(sub); sub != "" && (!filepath.IsLocal(rel) || strings.Contains(rel, "/")) {
			t.Errorf("worker %q gets the directory %q", name, sub)
		}
	})
}
