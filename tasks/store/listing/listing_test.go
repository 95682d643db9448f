package listing

import (
	"bytes"
	"io"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

func sampleTree() []byte {
	var packed bytes.Buffer
	w := filetree.NewWriter(&packed)
	at := time.Unix(1e9, 0)

	w.Former(&filetree.Former{Name: "gone", Removed: true})
	w.Add(&filetree.Entry{Name: "d", Mode: fs.ModeDir | 0o755, ModTime: at})
	w.Bytes(&filetree.Entry{Name: "d/short", Mode: 0o644, ModTime: at}, []byte("inline"))
	w.Bytes(&filetree.Entry{Name: "d/long", Mode: 0o644, ModTime: at}, bytes.Repeat([]byte("text"), 20))
	w.Note("left out")
	w.Close()
	return packed.Bytes()
}

func section(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

// FuzzAssembly rebuilds any blob from its listing, an earlier one and the missing ranges.
func FuzzAssembly(f *testing.F) {
	f.Add(sampleTree(), sampleTree())
	f.Add(sampleTree(), bytes.Repeat([]byte("text"), 20))
	f.Add(append(sampleTree(), 0), sampleTree())

	f.Fuzz(func(t *testing.T, blob, earlier []byte) {
		if len(blob) == 0 {
			return
		}
		l, err := Read(bytes.NewReader(Encode(t.Context(), section(blob))), int64(len(blob)))
		if err != nil {
			t.Fatalf("Read = %v", err)
		}

		base := NewBase(bytes.NewReader(earlier), NewIndex(section(earlier), Sum{}), "")
		plan, _ := Match(t.Context(), l.Files, []*Base{base}).Plan(l)
		ranges, _ := plan.Missing()

		got, err := io.ReadAll(plan.Reader(chunk.Extract(bytes.NewReader(blob), ranges)))
		if err != nil || !bytes.Equal(got, blob) {
			t.Errorf("the plan gives %q, %v; want %q", got, err, blob)
		}
	})
}

func TestTreeNeedsOnlyItsNewFiles(t *testing.T) {
	tree := sampleTree()
	l, err := Read(strings.NewReader(chunk.Padding+string(Encode(t.Context(), section(tree)))), int64(len(tree)))
	if err != nil {
		t.Fatal(err)
	}

	long := bytes.Repeat([]byte("text"), 20)
	base := NewBase(bytes.NewReader(long), NewIndex(section(long), Sum{}), "renamed")
	plan, _ := Match(t.Context(), l.Files, []*Base{base}).Plan(l)
	if _, missing := plan.Missing(); missing != int64(len("inline")) {
		t.Errorf("%d bytes are missing, want only the short file's", missing)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(Encode(f.Context(), section(sampleTree())), int64(len(sampleTree())))
	f.Fuzz(func(t *testing.T, encoded []byte, size int64) {
		l, err := Read(bytes.NewReader(encoded), size)
		if err != nil || size < 1 || size > 1<<20 {
			return
		}

		plan, _ := Match(t.Context(), l.Files, nil).Plan(l)
		if n, _ := io.Copy(io.Discard, plan.Reader(bytes.NewReader(make([]byte, size)))); n != size {
			t.Errorf("the plan has %d bytes, want %d", n, size)
		}
	})
}
