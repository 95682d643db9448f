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
	index := NewIndex(section(version), "file", Sum{1})

	for round, wantsCut := range []bool{true, false} {
		earlier := &countingReader{ReaderAt: bytes.NewReader(version)}
		version = append([]byte("more"), version...)

		l, _ := Of(t.Context(), section(version), Sum{})
		sent, _ := chunk.Cut(t.Context(), section(version), chunk.GrainFor(l.Size))
		chunks := map[int64][]chunk.Chunk{0: sent}

		m := Match(t.Context(), l, "file", []*Base{{Data: earlier, Index: index}})
		m.CutEarlier(t.Context())
		if _, missing := m.Plan(chunks).Missing(); missing > l.Size/10 || (earlier.bytes > 0) != wantsCut {
			t.Errorf("round %d has read %d bytes, and lacks %d", round, earlier.bytes, missing)
		}
		index = m.Index("file", chunks)
	}
}
