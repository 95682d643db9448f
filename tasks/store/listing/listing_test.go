package listing

import (
	"bytes"
	"encoding/hex"
	"io"
	"io/fs"
	"os"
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

func TestListingKeepsItsFormat(t *testing.T) {
	l, err := Of(t.Context(), section(sampleTree()), Sum{})
	if err != nil {
		t.Fatal(err)
	}

	golden, err := os.ReadFile("testdata/listing.golden")
	if got := hex.EncodeToString(l.Encode()); err != nil || got != strings.TrimSpace(string(golden)) {
		t.Errorf("Encode = %s, %v; want %s", got, err, golden)
	}
}

// FuzzAssembly rebuilds any blob from its listing, an earlier one and the missing ranges.
func FuzzAssembly(f *testing.F) {
	f.Add(sampleTree(), sampleTree())
	f.Add(sampleTree(), bytes.Repeat([]byte("text"), 20))
	f.Add(append(sampleTree(), 0), sampleTree())

	f.Fuzz(func(t *testing.T, blob, earlier []byte) {
		sent, err := Of(t.Context(), section(blob), Sum{})
		if err != nil || len(blob) == 0 {
			return
		}
		l, err := Read(bytes.NewReader(sent.Encode()))
		if err != nil {
			t.Fatalf("Read = %v", err)
		}

		base := &Base{Data: bytes.NewReader(earlier), Index: NewIndex(section(earlier), "", Sum{})}
		plan := Match(t.Context(), l, "", []*Base{base}).Plan(nil)
		ranges, _ := plan.Missing()

		got, err := io.ReadAll(plan.Reader(chunk.Extract(bytes.NewReader(blob), ranges)))
		if err != nil || !bytes.Equal(got, blob) {
			t.Errorf("the plan gives %q, %v; want %q", got, err, blob)
		}
	})
}

func FuzzRead(f *testing.F) {
	l, _ := Of(f.Context(), section(sampleTree()), Sum{})
	f.Add(l.Encode())

	f.Fuzz(func(t *testing.T, encoded []byte) {
		l, err := Read(bytes.NewReader(encoded))
		if err != nil {
			return
		}

		if _, missing := Match(t.Context(), l, "", nil).Plan(nil).Missing(); missing+int64(len(l.frame)) != l.Size {
			t.Errorf("the plan has %d missing bytes and %d others; want %d in all", missing, len(l.frame), l.Size)
		}
	})
}
