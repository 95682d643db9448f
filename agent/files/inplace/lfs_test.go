package inplace

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

func pointerTo(data string) string {
	return fmt.Sprintf("version https://git-lfs.github.com/spec/v1\noid sha256:%x\nsize %d\n", sha256.Sum256([]byte(data)), len(data))
}

func TestLFSPointerNeverReplacesData(t *testing.T) {
	const kept, created = `kept your version of "data.bin"`, "created Git LFS pointers"
	pointer := pointerTo("data")

	// An empty text stands for a file that doesn't exist.
	for name, c := range map[string]struct{ sent, present, arriving, want, warning string }{
		"restored":             {"data", "data", pointer, "data", ""},
		"restored with CRLF":   {"data", "data", strings.ReplaceAll(pointer, "\n", "\r\n"), "data", ""},
		"uncommitted edit":     {"edit", "edit", pointer, "edit", kept},
		"edited meanwhile":     {"data", "edit", pointer, "edit", kept},
		"not uploaded":         {"", "edit", pointer, "edit", kept},
		"appended to pointer":  {"data", "data", pointer + "row\n", "data", kept},
		"new file":             {"", "", pointer, pointer, created},
		"user has a pointer":   {pointer, pointer, pointerTo("other"), pointerTo("other"), ""},
		"task fetched data":    {pointer, pointer, "data", "data", ""},
		"text quoting pointer": {"data", "data", "Example:\n" + pointer, "Example:\n" + pointer, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("XDG_CACHE_HOME", t.TempDir())
			l := ledger.Open()
			defer l.Sync()

			top := t.TempDir()
			file := filepath.Join(top, "data.bin")
			if c.present != "" {
				os.WriteFile(file, []byte(c.present), 0o644)
			}
			stage := filepath.Join(top, ".scagent-stage")
			os.Mkdir(stage, 0o700)
			os.WriteFile(filepath.Join(stage, "1"), []byte(c.arriving), 0o644)

			changes := &Changes{Task: tasks.ID{1}, Entries: []Entry{{Name: "data.bin", Mode: 0o644, Staged: "1"}}}
			if c.sent != "" {
				sum := fmt.Sprintf("%x", sha256.Sum256([]byte(c.sent)))
				changes.Formers = []*filetree.Former{{Name: "data.bin", Mode: 0o644, Size: int64(len(c.sent)), Sum: sum}}
			}

			report, err := Open(&tasks.Project{Path: top, SentAt: time.Now()}, l).Deliver(t.Context(), stage, changes)
			if err != nil {
				t.Fatal(err)
			}

			if got, _ := os.ReadFile(file); string(got) != c.want {
				t.Errorf("the file contains %q, want %q", got, c.want)
			}
			said := strings.Join(note.Texts(report.Notes), "\n")
			if !strings.Contains(said, c.warning) || c.warning == "" && said != "" {
				t.Errorf("the warnings are %q, want %q", said, c.warning)
			}
		})
	}
}
