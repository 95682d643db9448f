package console

import (
	"testing"
)

// FuzzModes checks that the reset undoes any output, and that a cut between two writes changes nothing.
func FuzzModes(f *testing.F) {
	f.Add([]byte("\x1b[?25l\x1b[?1049;1000hx\x1b[?1000l"), uint8(9))

	f.Fuzz(func(t *testing.T, b []byte, cut uint8) {
		var whole, pieces modes
		at := min(int(cut), len(b), maxSwitchBytes)
		whole.scan(b)
		pieces.scan(b[:at])
		pieces.scan(b[at:])
		if whole != pieces {
			t.Errorf("at once: %+v, in pieces: %+v", whole, pieces)
		}

		whole.scan([]byte(pieces.reset()))
		if left := whole.reset(); left != "" {
			t.Errorf("the reset after %q lacks %q", b, left)
		}
	})
}
