package backup

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/journal"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openSource(t *testing.T, dir string) Source {
	cfg := journal.DefaultConfig()
	cfg.Dir = filepath.Join(dir, "journal", "n")
	cfg.Node = "n"
	cfg.FileBytes = 8
	j, err := journal.Open(cfg)
	must(t, err)
	t.Cleanup(func() { j.Close() })

	blobs, err := blob.Open(blob.Config{Dir: filepath.Join(dir, "blobs"), Budget: budget.New(budget.Config{Dir: t.TempDir(), Bytes: 1 << 20})})
	must(t, err)
	t.Cleanup(func() { blobs.Close() })

	must(t, os.WriteFile(filepath.Join(dir, keyFile), []byte("key"), 0o600))
	return Source{StateDir: dir, Node: "n", Journal: j, Blobs: blobs}
}

func (s Source) store(value []byte) error {
	done := make(chan error, 1)
	s.Journal.Write(func(err error) { done <- err }, journal.Record{Kind: 1, ID: tasks.ID{1}, Value: value})
	return <-done
}

func TestBackupHasFilesThatAreRemovedMeanwhile(t *testing.T) {
	s := openSource(t, t.TempDir())
	name, _, err := s.Blobs.StageBytes([]byte("result"))
	must(t, err)
	must(t, s.store([]byte(name)))

	spool := filepath.Join(s.StateDir, "spools", "1")
	must(t, os.Mkdir(filepath.Dir(spool), 0o700))
	must(t, os.WriteFile(spool, []byte("output"), 0o644))

	// The job is removed after the first byte.
	r, w := io.Pipe()
	go func() { w.CloseWithError(s.WriteTar(t.Context(), w)) }()
	var archive bytes.Buffer
	io.CopyN(&archive, r, 1)

	must(t, s.store(nil))
	s.Blobs.Release(name)
	s.Blobs.Disk.Settle()
	os.Remove(spool)

	_, err = io.Copy(&archive, r)
	must(t, err)
	dir := filepath.Join(t.TempDir(), "copy")
	must(t, Unpack(&archive, dir))

	filepath.Walk(dir, func(path string, info fs.FileInfo, _ error) error {
		if info.Mode()&0o077 != 0 && runtime.GOOS != "windows" {
			t.Errorf("%s has mode %v, want no rights for others", path, info.Mode())
		}
		return nil
	})

	copied := openSource(t, dir)
	value, err := copied.Journal.Get(1, tasks.ID{1})
	must(t, err)
	must(t, copied.Blobs.Hold(string(value)))
	if got, err := os.ReadFile(filepath.Join(dir, "spools", "1")); string(got) != "output" {
		t.Errorf("the spool has %q, %v; want the output", got, err)
	}

	s.Blobs.Disk.Settle()
	for _, sub := range []string{"blobs", TempDir} {
		if left, _ := os.ReadDir(filepath.Join(s.StateDir, sub)); len(left) > 0 {
			t.Errorf("%s has %v after the backup, want nothing", sub, left)
		}
	}
}

func TestCutBackupIsNotAStateDirectory(t *testing.T) {
	var archive bytes.Buffer
	must(t, openSource(t, t.TempDir()).WriteTar(t.Context(), &archive))

	for _, size := range []int{0, 2048, bytes.LastIndex(archive.Bytes(), []byte("key"))} {
		dir := t.TempDir()
		if err := Unpack(bytes.NewReader(archive.Bytes()[:size]), dir); err == nil {
			t.Errorf("Unpack of %d bytes succeeded", size)
		}
		if _, err := home.Unlisted(dir); err == nil || !strings.Contains(err.Error(), "is an incomplete backup") {
			t.Errorf("Unlisted after %d bytes = %v, want a refusal", size, err)
		}
	}
}

func TestBadDestinationIsRefused(t *testing.T) {
	state := t.TempDir()
	for dir, want := range map[string]string{
		state:                          "is inside",
		filepath.Join(state, "a", "b"): "is inside",
		filepath.Dir(state):            "isn't empty",
	} {
		if err := CheckDestination(dir, state); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("CheckDestination(%s) = %v, want %q", dir, err, want)
		}
	}
}

func TestFullDiskTakesRemovedFilesFromBackup(t *testing.T) {
	s := openSource(t, t.TempDir())
	name, _, err := s.Blobs.StageBytes([]byte("result"))
	must(t, err)

	r, w := io.Pipe()
	go func() { w.CloseWithError(s.WriteTar(t.Context(), w)) }()
	io.CopyN(io.Discard, r, 1)

	s.Blobs.Release(name)
	s.Blobs.Disk.Settle()
	if freed := s.Blobs.Disk.Shrink(1); freed == 0 {
		t.Error("the removed file frees no space")
	}
	if _, err := io.Copy(io.Discard, r); err == nil {
		t.Error("the backup has succeeded without the file")
	}
}

func TestTasksOfAnotherUserCanPassThroughBackupOfRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs directories that belong to root: run the tests as root")
	}

	var archive bytes.Buffer
	must(t, openSource(t, t.TempDir()).WriteTar(t.Context(), &archive))
	dir := filepath.Join(t.TempDir(), "backups", "monday")
	must(t, Unpack(&archive, dir))

	h, err := home.Unlisted(dir)
	must(t, err)
	defer h.Release()

	for _, path := range []string{dir, filepath.Dir(dir)} {
		info, err := os.Stat(path)
		must(t, err)
		if info.Mode().Perm() != 0o711 {
			t.Errorf("%s has mode %v, want that others can only pass through", path, info.Mode())
		}
	}
}
