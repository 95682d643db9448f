package stablepath

import (
	"strings"
	"testing"
)

func TestStoredNumberIsFoundAcrossPieces(t *testing.T) {
	for before := searchBytes - 20; before < searchBytes+3; before++ {
		text := strings.Repeat("x", before) + "/name-12/ name-x name-30"
		if got := numbersIn(strings.NewReader(text), "name", make([]byte, searchBytes)).usual; got != 12 {
			t.Errorf("after %d bytes, the number is %d, want 12", before, got)
		}
	}
}
