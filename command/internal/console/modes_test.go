package console

import "testing"

func TestOnlyModesThatWereLeftOnAreReset(t *testing.T) {
	for name, c := range map[string]struct{ output, want string }{
		"plain text":    {"hello", ""},
		"editor ended":  {"\x1b[?1049h\x1b[?25l~\x1b[?25h\x1b[?1049l", ""},
		"editor killed": {"\x1b[?1049h\x1b[?25l~", "\x1b[?25h\x1b[?1049l"},
		"two at once":   {"\x1b[?1006;1000h", "\x1b[?1000l\x1b[?1006l"},
	} {
		var m modes
		for _, b := range []byte(c.output) {
			m.scan([]byte{b})
		}

		if got := m.reset() + m.reset(); got != c.want {
			t.Errorf("%s: reset = %q, want %q", name, got, c.want)
		}
	}
}
