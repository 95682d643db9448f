package jobcmd

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/store/filetree"
)

func TestStatusNamesFilesOfTree(t *testing.T) {
	path := filepath.Join(t.TempDir(), "report.csv")
	if err := os.WriteFile(path, []byte("day,sum\n1,2\n"), 0o644); err != nil {
		t.Fatal(err)
	}

	var packed bytes.Buffer
	w := filetree.NewWriter(&packed)
	if err := errors.Join(filetree.NewPacker(w).Add(path, "report.csv"), w.Close()); err != nil {
		t.Fatal(err)
	}

	for want, out := range map[string]api.OutputStatus{
		"File: report.csv (12 bytes)":                                  {Name: ".", Type: api.TypeTree, ContentBase64: packed.Bytes()},
		"Files: an archive of 900000 bytes. Download it with: scagent": {Name: ".", Type: api.TypeTree, Size: 900000, Blob: "ab"},
		"File: plain (3 bytes)":                                        {Name: "plain", Size: 3},
	} {
		text := formatTask(&api.TaskStatus{Outputs: []api.OutputStatus{out}}, &api.RunOverview{}, &api.Report{}, nil, "", time.Now(), 0)
		if got := strings.Join(strings.Fields(text), " "); !strings.Contains(got, want) {
			t.Errorf("the status is %q, want %q", got, want)
		}
	}
}
