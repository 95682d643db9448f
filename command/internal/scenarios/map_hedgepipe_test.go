//go:build integration

package scenarios

import (
	"strings"
	"testing"
	"time"
)

func TestHedgeRepeatsBlockThatStallsOrderedPipe(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.stdin = strings.Repeat("x\n", 200)

		next := time.Hour // only for the first attempt
		p.serve(func(*trainer) (time.Duration, int) {
			took := next
			next = time.Second
			return took, 0
		})

		began := time.Now()
		p.run(0, "map -hedge -pipe -k -N 1  work")
		if took := time.Since(began); took > 10*time.Minute {
			t.Errorf("the list has taken %v, want no wait for the slow block", took)
		}
	})
}
