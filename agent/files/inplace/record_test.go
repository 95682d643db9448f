package inplace

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
)

func TestInterruptedDeliveryOfRelease7IsFinished(t *testing.T) {
	// Without its contents, the file must come again.
	for text, isDelivered := range map[string]bool{"result": true, "": false} {
		t.Setenv("XDG_CACHE_HOME", t.TempDir())
		top, _ := filepath.EvalSymlinks(t.TempDir())
		task, project := tasks.ID{1}, &tasks.Project{Path: filepath.ToSlash(top)}

		record, err := tasks.Pack(map[string]any{
			"Task":    task,
			"Entries": []map[string]any{{"Name": "d/new", "Mode": 0o644, "Staged": ".scagent-1"}},
			"Project": project,
		})
		stage := filepath.Join(top, ".scagent-delivery")
		err = errors.Join(err,
			os.MkdirAll(projectdir.RecordDir(top), 0o700),
			os.Mkdir(stage, 0o700),
			os.WriteFile(filepath.Join(stage, "record"), append([]byte{1}, record...), 0o600),
			os.WriteFile(filepath.Join(stage, ".scagent-1"), []byte(text), 0o644))
		if err != nil {
			t.Fatal(err)
		}

		_, err = Finish(t.Context(), top)

		got, errRead := os.ReadFile(filepath.Join(top, "d", "new"))
		if err != nil || errRead != nil || string(got) != text || exists(stage) {
			t.Errorf("Finish = %v, and the file has %q, %v; want %q and no stage", err, got, errRead, text)
		}
		if _, found := ledger.Open().Applied(task, project); found != isDelivered {
			t.Errorf("with %q, the task counts as delivered: %t", text, found)
		}
	}
}
