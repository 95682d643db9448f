package stream

import (
	"io"
	"strings"
	"testing"
)

func TestOnlyBytesAfterTheHeadReachTheDisk(t *testing.T) {
	s, _ := Open(t.TempDir())
	defer s.Close()

	long := strings.Repeat("1234567", headBytes/4)
	if err := s.Write(t.Context(), "a", io.MultiReader(strings.NewReader(long[:3]), strings.NewReader(long[3:]))); err != nil {
		t.Fatal(err)
	}

	if stored, _ := io.ReadAll(io.NewSectionReader(s.streams["a"].file, 0, 2*headBytes)); string(stored) != long[headBytes:] {
		t.Errorf("the file has %d bytes, want the last %d", len(stored), len(long)-headBytes)
	}

	r, _ := s.Open(t.Context(), "a")
	if got, err := io.ReadAll(r); string(got) != long {
		t.Errorf("ReadAll = %d bytes, %v; want the %d written ones", len(got), err, len(long))
	}
}
