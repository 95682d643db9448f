package removal

import "testing"

func TestFewMembersOfALargePoolVisitAnAbsentOne(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		alive, absent int
		least, most   int
	}{
		{"all of a small pool", 10, 1, 10, 10},
		{"few of a large pool", 1000, 1, 0, 5 * meanVisitors},
		{"all that have missed a removal", 100, 900, 100, 100},
	} {
		visitors := 0
		for range c.alive {
			if isVisitor(c.alive, c.absent) {
				visitors++
			}
		}
		if visitors < c.least || visitors > c.most {
			t.Errorf("%s: %d visitors, want %d to %d", c.name, visitors, c.least, c.most)
		}
	}
}
