package text

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"unicode/utf16"
)

// saved returns text in UTF-16 with a mark, as editors save it.
func saved(text string, little bool) []byte {
	b := []byte{0xfe, 0xff}
	if little {
		b = []byte{0xff, 0xfe}
	}
	for _, u := range utf16.Encode([]rune(text)) {
		if little {
			b = append(b, byte(u), byte(u>>8))
		} else {
			b = append(b, byte(u>>8), byte(u))
		}
	}
	return b
}

func TestDecodeEachEncoding(t *testing.T) {
	const text = "für\r\n{\"a\": \"😀\"}"
	for name, b := range map[string][]byte{
		"UTF-8": []byte(text), "UTF-8 with a mark": []byte("\ufeff" + text), "UTF-16LE": saved(text, true), "UTF-16BE": saved(text, false),
	} {
		if got, err := Decode(b); err != nil || string(got) != text {
			t.Errorf("%s: Decode = %q, %v, want %q", name, got, err, text)
		}
	}
	if got, err := Decode(nil); err != nil || len(got) != 0 {
		t.Errorf("nothing: Decode = %q, %v", got, err)
	}
}

func TestErrorNamesLineAndEncoding(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"a code page", "a\nb\nM\xfcller", "line 3 isn't UTF-8 (byte 0xfc)"},
		{"UTF-16 without a mark", string(saved("a\nb", true)[2:]), "line 1 contains a NUL byte, and looks like UTF-16 without a byte-order mark"},
		{"UTF-32", "\xff\xfe\x00\x00a\x00\x00\x00", "line 1 contains a NUL byte, and looks like UTF-32"},
		{"half a character", "\xff\xfea\x00\n\x00\x3d\xd8", "line 2 isn't valid UTF-16, little-endian"},
		{"half a mark", "\xef\xbb", "line 1 isn't UTF-8"},
	} {
		got, err := Decode([]byte(c.in))
		if err == nil || !strings.HasPrefix(err.Error(), c.want) || !strings.HasSuffix(err.Error(), "save it as UTF-8") {
			t.Errorf("%s: Decode = %q, %v, want an error with %q", c.name, got, err, c.want)
		}
	}
	if _, err := Read(strings.NewReader("abc"), "f.txt", 2); err == nil || err.Error() != "f.txt is larger than 2 bytes" {
		t.Errorf("Read of too much = %v", err)
	}
	if _, err := Read(strings.NewReader("\xff"), "f.txt", 9); err == nil || !strings.HasPrefix(err.Error(), "f.txt: line 1 isn't UTF-8") {
		t.Errorf("Read of no text = %v", err)
	}
}

// A user types a line and waits for its effect.
func TestReaderReturnsShortLineAtOnce(t *testing.T) {
	r, w := io.Pipe()
	defer w.Close()
	go w.Write([]byte("a\n"))
	text, _ := NewReader(r)
	b := make([]byte, 10)
	if n, err := text.Read(b); string(b[:n]) != "a\n" || err != nil {
		t.Errorf("Read = %q, %v", b[:n], err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\xef\xbb\xbfa\r\n"))
	f.Add([]byte("\xff\xfea\x00\x3d\xd8"))
	f.Add([]byte("\xfe\xff\x00a"))
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := Decode(b)
		if err != nil && strings.ContainsAny(err.Error(), "\n\x00\x1b") {
			t.Errorf("Decode(%q) = %q", b, err)
		}
		if err == nil {
			if again, err := Decode(got); err != nil || !bytes.Equal(again, got) && !bytes.HasPrefix(got, []byte("\ufeff")) {
				t.Errorf("Decode(%q) = %q, again %q, %v", b, got, again, err)
			}
		}
	})
}
