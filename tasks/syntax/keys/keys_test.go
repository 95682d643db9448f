package keys

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestWriterHasDocumentedBytes(t *testing.T) {
	var stream strings.Builder
	w := Writer{&stream}
	w.Write([]byte("a\xff"))
	w.Resize(24, 511)

	if got, want := stream.String(), "a\xff\xff\xff\x01\x00\x18\x01\xff"; got != want {
		t.Errorf("stream = %q, want %q", got, want)
	}
}

func TestUnknownEscapeError(t *testing.T) {
	if got, err := io.ReadAll(NewReader(io.NopCloser(strings.NewReader("a\xffb")), nil)); err == nil {
		t.Errorf("ReadAll = %q, want an error", got)
	}
}

func FuzzKeysAndSizesArrive(f *testing.F) {
	f.Add([]byte("ls\r\xff\x01\xff"), uint16(255))
	f.Fuzz(func(t *testing.T, typed []byte, rows uint16) {
		io.ReadAll(NewReader(io.NopCloser(bytes.NewReader(typed)), func(_, _ uint16) {})) // must not panic

		var stream bytes.Buffer
		w := Writer{&stream}
		w.Write(typed)
		w.Resize(rows, 80)
		w.Write(typed)

		for _, in := range []io.Reader{bytes.NewReader(stream.Bytes()), iotest.OneByteReader(&stream)} {
			var size [2]uint16
			got, err := io.ReadAll(NewReader(io.NopCloser(in), func(r, c uint16) { size = [2]uint16{r, c} }))
			if err != nil || !bytes.Equal(got, bytes.Repeat(typed, 2)) || size != [2]uint16{rows, 80} {
				t.Errorf("ReadAll = %q, %v, size %v; want %q twice, %d rows", got, err, size, typed, rows)
			}
		}
	})
}
