package text

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Mark is the byte-order mark that a text began with.
type Mark string

// The marks.
const (
	None    Mark = ""
	UTF8    Mark = "UTF-8"
	UTF16LE Mark = "UTF-16, little-endian"
	UTF16BE Mark = "UTF-16, big-endian"
)

// marks are the byte-order marks. NewReader waits for their further bytes only if the first one
// matches, because a user may have typed only "a" and a newline.
var marks = []struct {
	bytes string
	mark  Mark
	order unicode.Endianness
}{
	{"\xef\xbb\xbf", UTF8, false},
	{"\xff\xfe", UTF16LE, unicode.LittleEndian},
	{"\xfe\xff", UTF16BE, unicode.BigEndian},
}

// NewReader detects a byte-order mark at the start of r, and returns a reader of the remaining text
// as UTF-8. It blocks until the first byte of r is available. Text without a mark is left
// unchanged.
func NewReader(r io.Reader) (io.Reader, Mark) {
	b := bufio.NewReader(r)
	first, _ := b.Peek(1) // b returns an error again when it is read
	for _, m := range marks {
		if string(first) != m.bytes[:1] {
			continue
		}
		head, _ := b.Peek(len(m.bytes))
		if string(head) != m.bytes {
			continue
		}

		b.Discard(len(m.bytes)) // they are buffered
		if m.mark == UTF8 {
			return b, UTF8
		}
		return transform.NewReader(b, unicode.UTF16(m.order, unicode.IgnoreBOM).NewDecoder()), m.mark
	}
	return b, None
}

// Read reads all of r, which must be text of at most limit bytes. Errors about the text begin with name.
func Read(r io.Reader, name string, limit int64) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(r, limit+1))
	switch {
	case err != nil:
		return nil, err
	case int64(len(raw)) > limit:
		return nil, fmt.Errorf("%s is larger than %d bytes", name, limit)
	}

	b, err := Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return b, nil
}

// ReadFile reads the text file at path, of at most limit bytes, and returns it as UTF-8.
func ReadFile(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return Read(f, path, limit)
}

// Decode converts raw to UTF-8 and removes its byte-order mark. If raw isn't valid text, the error
// gives the line and the likely encoding.
func Decode(raw []byte) ([]byte, error) {
	r, mark := NewReader(bytes.NewReader(raw))
	b, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}

	if err := Check(b, mark); err != nil {
		return nil, fmt.Errorf("line %d %w", Line(b, firstBad(b, mark)), err)
	}
	return b, nil
}

// Check returns an error if b, a decoded text or one of its lines, isn't valid. mark is the
// byte-order mark with which the text began. The error message is meant to follow the name of the
// text, as in "line 3 contains a NUL byte".
func Check(b []byte, mark Mark) error {
	i := firstBad(b, mark)
	switch {
	case i < 0:
		return nil
	case b[i] == 0 && mark == None:
		return fmt.Errorf("contains a NUL byte, and looks like UTF-16 without a byte-order mark; hint: save it as UTF-8")
	case b[i] == 0:
		return fmt.Errorf("contains a NUL byte, and looks like UTF-32; hint: save it as UTF-8")
	case mark == UTF16LE || mark == UTF16BE:
		return fmt.Errorf("isn't valid %s, despite its byte-order mark; hint: save it as UTF-8", mark)
	}
	return fmt.Errorf("isn't UTF-8 (byte 0x%02x), and looks like a code page such as Windows-1252; hint: save it as UTF-8", b[i])
}

// firstBad returns the index of the first NUL or, if there is none, of the first invalid character.
// It returns -1 if b is valid text.
func firstBad(b []byte, mark Mark) int {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		return i
	}
	if mark == UTF16LE || mark == UTF16BE { // the decoder replaces invalid UTF-16 by U+FFFD
		return bytes.Index(b, []byte("\uFFFD"))
	}

	for i := 0; i < len(b); {
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n == 1 {
			return i
		}
		i += n
	}
	return -1
}

// Line returns the number of the line with b[at]. The first line is 1.
func Line(b []byte, at int) int {
	at = min(max(at, 0), len(b))
	return 1 + bytes.Count(b[:at], []byte("\n"))
}
