package mask

import (
	"slices"
	"strings"
	"testing"
)

// FuzzWriter checks that no secret passes, however the stream is cut into writes.
func FuzzWriter(f *testing.F) {
	f.Add("a token, a tokens, a tok", "token\n", "tokens", uint8(2))
	f.Add("first second", "first\nsecond", "", uint8(0))

	f.Fuzz(func(t *testing.T, stream, a, b string, size uint8) {
		if len(stream)+len(a)+len(b) > 4<<10 {
			t.Skip("too long for writes of single bytes")
		}

		secrets := map[string]string{"A": a, "B": b}
		var got strings.Builder
		w := NewWriter(&got, secrets)
		for piece := range slices.Chunk([]byte(stream), int(size)+1) {
			w.Write(piece)
		}
		w.Flush()

		if want := Text(stream, secrets); got.String() != want {
			t.Errorf("in pieces: %q, at once: %q", &got, want)
		}
		a = strings.TrimSpace(a)
		if len(a) >= minBytes && !strings.ContainsAny(a, Mark) && strings.Contains(got.String(), a) {
			t.Errorf("%q contains the secret %q", &got, a)
		}
	})
}
