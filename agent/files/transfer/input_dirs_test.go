package transfer

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
)

type discardingStore struct{ Store }

func (discardingStore) PutBlob(_ context.Context, r io.Reader) (string, int64, error) {
	size, err := io.Copy(io.Discard, r)
	return "hash", size, err
}

// makeDirWithLargeFile derives the file's modification time from version.
func makeDirWithLargeFile(dir string, version int64) error {
	file, content, modified := filepath.Join(dir, "large"), strings.Repeat("x", minSeparateBytes), time.Unix(1e9+10*version, 0)
	return errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(file, []byte(content), 0o644), os.Chtimes(file, modified, modified))
}

// A large file is opened only after its directory has been listed.
func TestUploadOfLargeFileNeedsItsDirectory(t *testing.T) {
	move := func(dir string) error { return os.Rename(dir, dir+".old") }
	edit := func(dir string) error { return makeDirWithLargeFile(dir, 2) }
	changes := map[string]struct {
		apply func(dir string) error
		fails bool
	}{
		"unchanged":        {func(string) error { return nil }, false},
		"edited":           {edit, false},
		"other one moved":  {func(dir string) error { return errors.Join(edit(dir), move(dir+"2")) }, false},
		"same files again": {func(dir string) error { return errors.Join(move(dir), makeDirWithLargeFile(dir, 1)) }, false},
		"edited in a new directory": {func(dir string) error {
			return errors.Join(move(dir), os.Mkdir(dir, 0o755), os.Rename(dir+".old/large", dir+"/large"), edit(dir))
		}, runtime.GOOS == "windows"}, // without inode numbers, it looks like another file
		"replaced by a file": {func(dir string) error { return errors.Join(move(dir), os.WriteFile(dir, nil, 0o644)) }, true},
		"moved":              {move, true},
		"replaced":           {func(dir string) error { return errors.Join(move(dir), edit(dir)) }, true},
	}

	all := Selection{Filter: omit.New(nil, omit.Record{})}
	layouts := map[string]func(*Packer, Files, []InputFile) error{
		"tree": func(p *Packer, into Files, in []InputFile) error { return p.PackInputs(into, in, all) },
		"flat": func(p *Packer, into Files, in []InputFile) error {
			_, err := p.PackFlat(into, in, all, 10, func(string) bool { return true })
			return err
		},
	}

	for name, change := range changes {
		for layout, pack := range layouts {
			t.Run(name+" "+layout, func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "data")
				if err := errors.Join(makeDirWithLargeFile(dir, 1), os.Mkdir(dir+"2", 0o755)); err != nil {
					t.Fatal(err)
				}

				p := NewPacker(func(string) {})
				inputs := []InputFile{{Path: dir + "2", Name: "other"}, {Path: dir, Name: "data"}}
				if err := pack(p, FilesOfTask(&tasks.Task{}), inputs); err != nil {
					t.Fatal(err)
				}
				if err := change.apply(dir); err != nil {
					t.Fatal(err)
				}

				for attempt := range 2 {
					err := p.SendUploads(t.Context(), discardingStore{})
					if !change.fails {
						if err != nil || p.Size != minSeparateBytes {
							t.Errorf("attempt %d: uploaded %d bytes with the error %v, want the whole file", attempt, p.Size, err)
						}
					} else if err == nil || !strings.Contains(err.Error(), dir+" was moved or deleted") {
						t.Errorf("attempt %d: got %v, want an error that names the directory", attempt, err)
					}
				}
			})
		}
	}
}
