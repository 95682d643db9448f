//go:build integration

package scenarios

import "testing"

func TestDetachedJobWithCheckpointNeedsItsHostUntilItEnds(t *testing.T) {
	const untilEnd = "must stay on until it ends, to receive its checkpoints"

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("")
		p.next("").exit <- 1
		p.run(1, "wait %s", id)

		for _, c := range []struct{ line, want string }{
			{"retry " + id, untilEnd},
			{"submit -detach -checkpoint state train", untilEnd},
			{"map -detach -checkpoint {} train ::: state", untilEnd},
			{"submit -detach -at +1s train", "must stay on until all its tasks have started"},
		} {
			p.wantSaid(0, c.line, c.want)
			p.next("").exit <- 0
		}
		p.wantSaid(0, "submit -every 1h train", "stores this schedule, and must stay on for it to run\nscagent: hint: to stop the schedule, run: scagent cancel ")
	})
}
