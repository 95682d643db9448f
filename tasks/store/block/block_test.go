package block

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestNameLooksLikeHashAndDetectsDamage(t *testing.T) {
	name := NewName([]byte("lines"))
	if !tasks.IsHash(name) || !IsName(name) || !Matches(name, []byte("lines")) || Matches(name, []byte("limes")) {
		t.Errorf("the name %s does not tell its data from others", name)
	}
}

func TestBlockStaysWhileItIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Store
		s.Add("held", []byte("a"))
		s.Add("forgotten", []byte("b"))
		s.Hold("held")

		time.Sleep(2 * grace)
		if _, found := s.Get("held"); !found || len(s.blocks) != 1 {
			t.Errorf("the Store has %v, want the held block", s.blocks)
		}

		if s.Release("held"); s.bytes != 0 {
			t.Errorf("%d bytes are left", s.bytes)
		}
	})
}

func TestMemoryIsBounded(t *testing.T) {
	var s Store
	defer s.Clear()

	data := make([]byte, MaxBytes)
	for i := range 2 * maxTotalBytes / MaxBytes {
		if isStored, fits := s.Add(strconv.Itoa(i), data), i < maxTotalBytes/MaxBytes; isStored != fits {
			t.Fatalf("block %d is stored: %v", i, isStored)
		}
	}
}
