package mask

import (
	"slices"
	"strings"
	"testing"
)

var secrets = map[string]string{"A": "token", "B": "token-two\n", "SHORT": "1", "EMPTY": ""}

func TestValuesAreMaskedInWritesOfAnySize(t *testing.T) {
	for text, want := range map[string]string{
		"1 totoken token-two.": "1 to*** ***.",
		"tokentoken-tw":        "******-tw",
		"ends with tok":        "ends with tok",
	} {
		if got := Text(text, secrets); got != want {
			t.Errorf("Text(%q) = %q, want %q", text, got, want)
		}

		for size := 1; size < len(text); size++ {
			var got strings.Builder
			w := NewWriter(&got, secrets)
			for piece := range slices.Chunk([]byte(text), size) {
				w.Write(piece)
			}
			w.Flush()

			if got.String() != want {
				t.Errorf("%q in writes of %d bytes = %q, want %q", text, size, &got, want)
			}
		}
	}
}

func TestOtherOutputIsNotDelayed(t *testing.T) {
	var got strings.Builder
	NewWriter(&got, secrets).Write([]byte("50 %"))
	if got.String() != "50 %" {
		t.Errorf("the output before Flush is %q, want all of it", &got)
	}
}

func TestEachLineOfValueIsMasked(t *testing.T) {
	key := map[string]string{"KEY": "{\r\n  first\r\n  second\r\n}"}
	if got, want := Text("{ first second }", key), "{ *** *** }"; got != want {
		t.Errorf("Text = %q, want %q", got, want)
	}
}
