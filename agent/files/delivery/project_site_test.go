//go:build unix

package delivery

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

func TestFilesArriveOnDiskWithoutLinks(t *testing.T) {
	defer func() { makeLink = os.Symlink }()
	makeLink = func(string, string) error { return &os.LinkError{Err: syscall.ENOSYS} }

	var packed bytes.Buffer
	w := filetree.NewWriter(&packed) // a buffer gives no errors
	w.Add(&filetree.Entry{Name: "latest", Mode: os.ModeSymlink | 0o777, Target: "result"})
	w.Add(&filetree.Entry{Name: "result", Mode: 0o644})
	w.Close()

	top := t.TempDir()
	task := &api.TaskStatus{ID: tasks.ID{1}, State: tasks.StateDone, Origin: &tasks.Origin{Project: &tasks.Project{Path: top}}}
	task.Outputs = []api.OutputStatus{{Name: ".", Type: api.TypeTree, ContentBase64: packed.Bytes()}}

	_, err := newReceiver(t, Config{Dir: top}).Receive(t.Context(), task, Plan{Own: true})
	if err == nil || !strings.Contains(err.Error(), `can't create "latest"`) {
		t.Errorf("Receive = %v, want an error about the link", err)
	}
	wantContents(t, top, map[string]string{"result": ""})
}

// The receiver must not rely on the worker's choice of files.
func TestOnlyDataEntersRepositories(t *testing.T) {
	var packed bytes.Buffer
	w := filetree.NewWriter(&packed) // a buffer gives no errors
	w.Add(&filetree.Entry{Name: "new/.git/objects", Mode: os.ModeDir | 0o755})
	w.Add(&filetree.Entry{Name: "new/.git/index", Mode: os.ModeSymlink | 0o777, Target: "../x"})
	w.Add(&filetree.Entry{Name: "linked/.git", Mode: os.ModeSymlink | 0o777, Target: "../x"})

	const hostile = "[core]\nfsmonitor = x\n"
	for name := range strings.FieldsSeq(`.git/HEAD .git/config sub/.git/HEAD pointer/.git other/.GIT/config old/.git/config old/.git/hooks/h
		new/.git/HEAD new/.git/config new/.git/config.worktree new/.git/commondir new/.git/hooks/h new/.git/refs/.git/config new/.git/objects/info/alternates`) {
		w.Bytes(&filetree.Entry{Name: name, Mode: 0o644}, []byte(hostile))
	}
	w.Close()

	top := t.TempDir()
	if err := errors.Join(os.MkdirAll(top+"/old/.git", 0o755), os.WriteFile(top+"/old/.git/config", []byte("mine"), 0o644)); err != nil {
		t.Fatal(err)
	}

	project := &tasks.Project{Path: top, OwnRepositories: []string{".git", "sub/.git"}}
	task := &api.TaskStatus{ID: tasks.ID{2}, State: tasks.StateDone, Origin: &tasks.Origin{Project: project}}
	task.Outputs = []api.OutputStatus{{Name: ".", Type: api.TypeTree, ContentBase64: packed.Bytes()}}
	if _, err := newReceiver(t, Config{Dir: top}).Receive(t.Context(), task, Plan{Own: true}); err != nil {
		t.Fatal(err)
	}

	wantContents(t, top, map[string]string{
		"old/.git/config": "mine",
		"new/.git/HEAD":   hostile,
		"new/.git/config": "[core]\n\tbare = false\n\tfilemode = true\n",
	})
}
