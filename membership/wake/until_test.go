package wake

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestUntilEndsWithConditionLimitOrContext(t *testing.T) {
	for _, c := range []struct {
		name                    string
		holdsAfter, cancelAfter time.Duration
		want                    bool
		took                    time.Duration
	}{
		{"at once", 0, time.Hour, true, 0},
		{"later", 3 * time.Second, time.Hour, true, 3 * time.Second},
		{"limit", time.Hour, time.Hour, false, 10 * time.Second},
		{"context", time.Hour, 1500 * time.Millisecond, false, 1500 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.cancelAfter)
			defer cancel()
			began := time.Now()
			got := Until(ctx, time.Second, 10*time.Second, func() bool { return time.Since(began) >= c.holdsAfter })
			if got != c.want || time.Since(began) != c.took {
				t.Errorf("%s: Until = %v after %v; want %v after %v", c.name, got, time.Since(began), c.want, c.took)
			}
		})
	}
}
