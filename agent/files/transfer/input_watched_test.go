package transfer

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
)

// agentThatCalls returns a client whose agent calls midway after the first bytes of each upload.
func agentThatCalls(t *testing.T, midway func()) *client.Client {
	c := client.ForHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.CopyN(io.Discard, r.Body, 1000)
		midway()
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprintf(w, `{"blob":"%064d","size":1}`, 0)
	}))
	t.Cleanup(func() { c.Close() })
	return c
}

func TestFileThatChangesDuringUploadGetsOneWarning(t *testing.T) {
	opened := func(t *testing.T, file string) *os.File {
		f, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}
	packDir := func(_ *testing.T, p *Packer, file string) error {
		return p.PackInputs(FilesOfTask(&tasks.Task{}), []InputFile{{Path: filepath.Dir(file), Name: "d"}}, Selection{Filter: omit.New(nil, omit.Record{})})
	}

	for _, c := range []struct {
		name  string
		size  int
		named string
		pack  func(t *testing.T, p *Packer, file string) error
	}{
		{"file", 4 << 20, "db", func(_ *testing.T, p *Packer, file string) error {
			_, err := p.PackFile(file, &tasks.Content{})
			return err
		}},
		{"script", 4 << 20, "db", func(_ *testing.T, p *Packer, file string) error { return p.PackScript(file, &tasks.Content{}) }},
		{"small file of a directory", minSeparateBytes - 1, "db", packDir},
		{"large file of a directory", 4 << 20, "db", packDir},
		{"standard input of a detached task", 4 << 20, "standard input", func(t *testing.T, p *Packer, file string) error {
			return p.PackReader("standard input", opened(t, file), &tasks.Content{})
		}},
		{"streamed standard input", 4 << 20, "standard input", func(t *testing.T, p *Packer, file string) error {
			return p.PackStdin(opened(t, file), &tasks.Task{})
		}},
	} {
		for _, changes := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				file := filepath.Join(t.TempDir(), "db")
				if err := os.WriteFile(file, []byte(strings.Repeat("0", c.size)), 0o600); err != nil {
					t.Fatal(err)
				}
				agent := agentThatCalls(t, func() {
					if changes { // a write in place changes only the time
						os.Chtimes(file, time.Time{}, time.Now())
					}
				})

				var notes []string
				p := NewPacker(func(s string) { notes = append(notes, s) })
				if err := errors.Join(c.pack(t, p, file), p.SendUploads(t.Context(), agent)); err != nil {
					t.Fatal(err)
				}
				end := p.Stdin.SendRest(t.Context(), agent)
				synctest.Wait()
				end()

				warned := len(notes) == 1 && strings.Contains(notes[0], c.named+" changed while it was being read")
				if changes && !warned || !changes && len(notes) > 0 {
					t.Errorf("%s, changed = %v: the messages are %q", c.name, changes, notes)
				}
			})
		}
	}
}

func TestReadErrorDuringUploadDoesNotBlameAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := &fs.PathError{Op: "read", Path: "db", Err: errors.New("input/output error")}
		content := io.MultiReader(strings.NewReader(strings.Repeat("0", 1<<20)), iotest.ErrReader(broken))

		p := NewPacker(func(string) {})
		if err := p.PackReader("the data", content, &tasks.Content{}); err != nil {
			t.Fatal(err)
		}

		const want = "upload the data: read db: input/output error"
		if err := p.SendUploads(t.Context(), agentThatCalls(t, func() {})); err == nil || err.Error() != want {
			t.Errorf("SendUploads = %v, want %s", err, want)
		}
	})
}
