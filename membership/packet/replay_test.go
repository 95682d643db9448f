package packet

import "testing"

func TestWindowReportsEachNumberOnce(t *testing.T) {
	const words = 1024
	const size = 64 * words
	w := NewWindow(words)
	for _, c := range []struct {
		n        uint64
		old, new bool
	}{
		{1, false, true}, {1, false, false}, {3, false, true}, {2, false, true}, {2, false, false},
		{size, false, true}, {64, false, true}, {63, true, false}, {3, true, false},
		{3 * size, false, true}, {3*size - 1, false, true}, {size, true, false},
		{2*size + 64, false, true}, {2*size + 64, false, false}, {3 * size, false, false},
		{1 << 60, false, true}, {3*size + 1, true, false}, {1<<60 - 1, false, true}, {1<<60 + 1, false, true},
	} {
		if got := w.Old(c.n); got != c.old {
			t.Fatalf("Old(%d) = %v with %d the highest, want %v", c.n, got, w.highest, c.old)
		}
		if got := !w.Seen(c.n); got != c.new {
			t.Fatalf("Seen(%d) = %v with %d the highest, want %v", c.n, !got, w.highest, !c.new)
		}
		if c.new {
			w.Add(c.n)
		}
	}
}
