package listing

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

type countingReader struct {
	io.ReaderAt
	bytes int
}

func (r *countingReader) ReadAt(p []byte, at int64) (int, error) {
	r.bytes += len(p)
	return r.ReaderAt.ReadAt(p, at)
}

func TestEarlierVersionIsNotCutAgain(t *testing.T) {
	version := make([]byte, 1<<20)
	rand.NewChaCha8([32]byte{}).Read(version)
	index := NewIndex(section(version), Sum{1})

	for round, wantsCut := range []bool{true, false} {
		earlier := &countingReader{ReaderAt: bytes.NewReader(version)}
		version = append([]byte("more"), version...)

		l := OfFile(int64(len(version)), Sum{2, byte(round)})
		sent, _ := chunk.Cut(t.Context(), section(version), chunk.GrainFor(int64(len(version))))
		l.Files[0].Name = "file"

		m := Match(t.Context(), l.Files, []*Base{NewBase(earlier, index, "file")})
		m.CutEarlier(t.Context())
		if err := m.ReadChunks(bytes.NewReader(chunk.EncodeList(sent))); err != nil {
			t.Fatal(err)
		}

		var plan chunk.Plan
		plan, index = m.Plan(l)
		if _, missing := plan.Missing(); missing > int64(len(version))/10 || (earlier.bytes > 0) != wantsCut {
			t.Errorf("round %d has read %d bytes, and lacks %d", round, earlier.bytes, missing)
		}
	}
}

func TestEarlierVersionIsCutOnceAndNotHashedForAFileWithoutASum(t *testing.T) {
	data := bytes.Repeat([]byte("program"), 100_000)
	file := &countingReader{ReaderAt: bytes.NewReader(data)}
	base := NewBase(file, IndexOf(OfFile(int64(len(data)), Sum{}).Files), "app")

	for range 2 {
		wanted := OfFile(int64(len(data)), Sum{}).Files
		wanted[0].Name = "app"
		Match(t.Context(), wanted, []*Base{base}).CutEarlier(t.Context())
	}
	if file.bytes != len(data) {
		t.Errorf("%d bytes were read, want %d", file.bytes, len(data))
	}
}
