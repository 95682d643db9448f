//go:build integration

package scenarios

import (
	"net/http"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
)

func TestCancelOfSeveralJobsStartsNoTask(t *testing.T) {
	for _, operands := range []string{"-all", "-mine", "first list later waiting"} {
		t.Run(operands, func(t *testing.T) {
			twoSlots := func(_ int, cfg *agent.Config) { cfg.Slots = 2 }

			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				first := p.run(0, "submit -q -detach -name first -on n2 train")
				p.next("")
				p.run(0, "map -q -detach -name list -on n2 train ::: a b c")
				p.next("")
				p.run(0, "submit -q -detach -name later -after-any %s train", first)
				p.run(0, "submit -q -detach -name waiting -on n2 train")

				// The pool has time to act between two requests.
				prompt := p.api
				p.api = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					time.Sleep(time.Second)
					prompt.ServeHTTP(w, r)
				})

				p.wantSaid(0, "cancel "+operands, "cancelled 6 tasks")
				time.Sleep(time.Minute)
				if n := len(p.started); n > 0 {
					t.Errorf("%d waiting tasks have started", n)
				}
			}, twoSlots)
		})
	}
}
