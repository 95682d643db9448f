package budget

import "testing"

type memSurplus struct {
	Surplus
	bytes int64
}

func (s *memSurplus) Bytes() int64 { return s.bytes }

func (s *memSurplus) Free(n int64) int64 {
	n = min(n, s.bytes)
	s.bytes -= n
	return n
}

func TestSurplusGivesWayAfterCaches(t *testing.T) {
	inRig(t, 100, func(r *rig) {
		s := &memSurplus{bytes: 10 << 20}
		r.AddSurplus(s)
		r.newCache().use("input", 3)

		if freed := r.MakeRoom(5 << 20); freed != 5<<20 || s.bytes != 8<<20 {
			t.Errorf("MakeRoom frees %d bytes and leaves a surplus of %d, want 5 and 8 MiB", freed, s.bytes)
		}
	})
}
