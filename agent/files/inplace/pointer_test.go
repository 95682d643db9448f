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

// link begins a text that stands for a symbolic link.
const link = "-> "

func TestPointerNeverReplacesData(t *testing.T) {
	const kept, created = `kept your version of "data.bin"`, "pointers instead of real files"
	pointer := pointerTo("data")
	key := fmt.Sprintf("SHA256E-s4--%x.bin", sha256.Sum256([]byte("data")))
	unlocked := "/annex/objects/" + key + "\n"
	locked := link + ".git/annex/objects/G0/k8/" + key + "/" + key
	stored := link + ".git/annex/objects/a/b/stored"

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

		"annex restored":            {"data", "data", unlocked, "data", ""},
		"annex edit":                {"edit", "edit", unlocked, "edit", kept},
		"annex with another hash":   {"data", "data", "/annex/objects/MD5E-s4--8d777f385d3dfec8815d20f7496026dc.bin\n", "data", kept},
		"annex new file":            {"", "", unlocked, unlocked, created},
		"annex added by the task":   {"data", "data", locked, "data", ""},
		"annex link over an edit":   {"edit", "edit", locked, "edit", kept},
		"annex link to stored file": {"data", "data", stored, "stored", ""},
		"user has an annex pointer": {unlocked, unlocked, pointer, pointer, ""},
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
			os.MkdirAll(top+"/.git/annex/objects/a/b", 0o755)
			os.WriteFile(top+"/.git/annex/objects/a/b/stored", []byte("stored"), 0o644)

			mode := os.FileMode(0o644)
			if target, isLink := strings.CutPrefix(c.arriving, link); isLink {
				mode = os.ModeSymlink | 0o777
				os.Symlink(target, filepath.Join(stage, "1"))
			} else {
				os.WriteFile(filepath.Join(stage, "1"), []byte(c.arriving), mode)
			}

			changes := &Changes{Task: tasks.ID{1}, Entries: []Entry{{Name: "data.bin", Mode: mode, Staged: "1"}}}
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
