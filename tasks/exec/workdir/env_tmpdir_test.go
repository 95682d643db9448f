//go:build unix

package workdir_test

import (
	"crypto/rand"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/shortcut"
)

// shortTmp runs an attempt below root, and returns its TMPDIR. The attempt makes a socket there.
func shortTmp(t *testing.T, root string, s *shortcut.Links) (tmp string) {
	t.Helper()
	cfg := workdir.Config{Root: root, Shortcut: s}
	out := workdir.Run(t.Context(), &cfg, attempt(&tasks.Task{}, nil), func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		for _, e := range s.Env {
			if v, ok := strings.CutPrefix(e, "TMPDIR="); ok {
				tmp = v
			}
		}
		is, err := os.Stat(tmp)
		want, err2 := os.Stat(d.Tmp())
		if err != nil || err2 != nil || !os.SameFile(is, want) {
			t.Errorf("TMPDIR is %s, %v; want %s, %v", tmp, err, d.Tmp(), err2)
		}
		if tmp == d.Tmp() {
			return tasks.Outcome{}
		}
		l, err := net.Listen("unix", filepath.Join(tmp, strings.Repeat("x", 60)))
		if err != nil {
			t.Errorf("a socket with a name of 60 bytes: %v", err)
			return tasks.Outcome{}
		}
		l.Close()
		return tasks.Outcome{}
	})
	if out.Code != tasks.OK || out.Text != "" {
		t.Errorf("Run = %+v", out)
	}
	return tmp
}

func longRoot(t *testing.T) string {
	root := filepath.Join(t.TempDir(), strings.Repeat("long", 30))
	t.Cleanup(func() {
		if err := workdir.RemoveRoot(t.Context(), root); err != nil {
			t.Error(err)
		}
	})
	return root
}

func TestTmpdirLeavesRoomForSockets(t *testing.T) {
	root := longRoot(t)
	s := workdir.NewShortcut(root)
	dir := shortcut.Dir(root)
	for range 2 {
		if tmp := shortTmp(t, root, s); !strings.HasPrefix(tmp, dir+"/") {
			t.Errorf("TMPDIR is %s, want it in %s", tmp, dir)
		}
		if st, err := os.Lstat(dir); err != nil || st.Mode() != os.ModeDir|0o711 {
			t.Errorf("%s: %v, %v; want a directory that only its owner can change", dir, st.Mode(), err)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("after the attempt: %v, %v, want no link", left, err)
		}
	}
	if err := os.Symlink(root, dir+"/7"); err != nil { // of an attempt that ran when the agent was killed
		t.Fatal(err)
	}
	if err := workdir.RemoveRoot(t.Context(), root); err != nil { // as another process does after a crash
		t.Error(err)
	}
	if _, err := os.Lstat(dir); !os.IsNotExist(err) {
		t.Errorf("after RemoveRoot: %v, want no %s", err, dir)
	}
}

// Programs that clean /tmp may remove the directory. Then others can take its name.
func TestRemovedShortcutIsReplaced(t *testing.T) {
	root := longRoot(t)
	s := workdir.NewShortcut(root)
	shortTmp(t, root, s)
	dir := shortcut.Dir(root)
	theirs := t.TempDir()
	for name, change := range map[string]func() error{
		"nothing":               func() error { return nil },
		"another directory":     func() error { return os.Mkdir(dir, 0o755) },
		"a link to a directory": func() error { return os.Symlink(theirs, dir) },
	} {
		if err := os.WriteFile(theirs+"/1", nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := taskfs.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		if err := change(); err != nil {
			t.Fatal(err)
		}
		if tmp := shortTmp(t, root, s); !strings.HasPrefix(tmp, dir+"/") {
			t.Errorf("%s: TMPDIR is %s", name, tmp)
		}
		if st, err := os.Lstat(dir); err != nil || st.Mode() != os.ModeDir|0o711 {
			t.Errorf("%s: it is still used: %v, %v", name, st.Mode(), err)
		}
		if _, err := os.Stat(theirs + "/1"); err != nil {
			t.Errorf("%s: a file elsewhere was removed: %v", name, err)
		}
	}
}

// Only root can remove what another user has put there.
func TestShortcutOfAnotherUserIsNotUsed(t *testing.T) {
	root := os.Getenv("ARG")
	if root == "" {
		root = filepath.Join(os.TempDir(), "scagent-test-"+rand.Text())
		dir := shortcut.Dir(root)
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		defer os.Remove(dir)
	}
	if !asNobody(t, root) {
		return
	}
	defer workdir.RemoveRoot(t.Context(), root)
	if tmp := shortTmp(t, root, workdir.NewShortcut(root)); !strings.HasPrefix(tmp, root+"/") {
		t.Errorf("TMPDIR is %s, which another user can change; want it in %s", tmp, root)
	}
}
