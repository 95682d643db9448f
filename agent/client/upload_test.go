package client

import (
	"bytes"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
)

// countedReader counts the calls of Read.
type countedReader struct {
	io.Reader
	reads int
}

func (r *countedReader) Read(p []byte) (int, error) {
	r.reads++
	return r.Reader.Read(p)
}

func TestLargeUploadIsReadInLargePieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pieces = 8
		content := bytes.Repeat([]byte("x"), pieces*uploadPieceBytes)

		c := ForHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, content) {
				t.Errorf("the agent got %d bytes, %v; want %d", len(got), err, len(content))
			}
			io.WriteString(w, "{}")
		}))
		defer c.Close()

		r := &countedReader{Reader: bytes.NewReader(content)}
		if _, err := c.PutLayer(t.Context(), r, int64(len(content))); err != nil {
			t.Fatal(err)
		}
		if r.reads > 2*pieces {
			t.Errorf("%d reads, want at most %d", r.reads, 2*pieces)
		}
	})
}
