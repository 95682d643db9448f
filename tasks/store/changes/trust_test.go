package changes

import (
	"testing"
	"time"
)

func TestTimeIsSettledAfterItsTick(t *testing.T) {
	for _, c := range []struct {
		name         string
		changed, now time.Time
		want         bool
	}{
		{"same tick", time.Unix(9, 5), time.Unix(9, 5), false},
		{"next tick", time.Unix(9, 5), time.Unix(9, 6), true},
		{"future", time.Unix(99, 5), time.Unix(9, 5), false},
		{"whole seconds, same tick", time.Unix(8, 0), time.Unix(9, 5), false},
		{"whole seconds, next tick", time.Unix(8, 0), time.Unix(10, 5), true},
	} {
		if got := IsSettled(c.changed, c.now); got != c.want {
			t.Errorf("%s: IsSettled = %t, want %t", c.name, got, c.want)
		}
	}
}
