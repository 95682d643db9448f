package transfer

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
)

type discardingStore struct{ Store }

func (discardingStore) PutBlob(_ context.Context, r io.Reader) (string, int64, error) {
	size, err := io.Copy(io.Discard, r)
	return "hash", size, err
}

func makeDirWithLargeFile(dir string) error {
	content := strings.Repeat("x", minSeparateBytes)
	return errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "large"), []byte(content), 0o644))
}

// A large file is opened only after its directory has been listed.
func TestUploadOfLargeFileNeedsItsDirectory(t *testing.T) {
	move := func(dir string) error { return os.Rename(dir, dir+".old") }
	changes := map[string]func(dir string) error{
		"unchanged": func(string) error { return nil },
		"moved":     move,
		"replaced":  func(dir string) error { return errors.Join(move(dir), makeDirWithLargeFile(dir)) },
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
				if err := makeDirWithLargeFile(dir); err != nil {
					t.Fatal(err)
				}

				p := NewPacker(func(string) {})
				if err := pack(p, FilesOfTask(&tasks.Task{}), []InputFile{{Path: dir, Name: "data"}}); err != nil {
					t.Fatal(err)
				}
				if err := change(dir); err != nil {
					t.Fatal(err)
				}

				for attempt := range 2 {
					err := p.SendUploads(t.Context(), discardingStore{})
					if name == "unchanged" {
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
