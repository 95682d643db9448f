//go:build unix

package delivery

import (
	"bytes"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

func TestFilesArriveOnDiskWithoutLinks(t *testing.T) {
	defer func() { makeLink = os.Symlink }()
	makeLink = func(string, string) error { return &os.LinkError{Err: syscall.ENOSYS} }

	var packed bytes.Buffer
	w := tree.NewWriter(&packed) // a buffer gives no errors
	w.Add(&tree.Entry{Name: "latest", Mode: os.ModeSymlink | 0o777, Target: "result"})
	w.Add(&tree.Entry{Name: "result", Mode: 0o644})
	w.Close()

	top := t.TempDir()
	task := &api.TaskStatus{ID: tasks.ID{1}, State: tasks.StateDone, Origin: &tasks.Origin{Project: &tasks.Project{Path: top}}}
	task.Outputs = []api.OutputStatus{{Name: ".", Type: api.TypeTree, ContentBase64: packed.Bytes()}}

	_, err := newReceiver(t, Config{Dir: top}).Receive(t.Context(), task, Plan{Own: true})
	if err == nil || !strings.Contains(err.Error(), `"latest" did not arrive`) {
		t.Errorf("Receive = %v, want an error about the link", err)
	}
	wantContents(t, top, map[string]string{"result": ""})
}
