package command_test

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestHedgeRepeatsBlockThatStallsOrderedPipe(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.must(os.WriteFile("lines", []byte(strings.Repeat("x\n", 200)), 0o644))

		next := time.Hour // only for the first attempt
		p.serve(func(*trainer) (time.Duration, int) {
			took := next
			next = time.Second
			return took, 0
		})

		began := time.Now()
		p.run(0, "map -hedge -pipe -k -N 1 -a lines work")
		if took := time.Since(began); took > 10*time.Minute {
			t.Errorf("the list has taken %v, want no wait for the slow block", took)
		}
	})
}
