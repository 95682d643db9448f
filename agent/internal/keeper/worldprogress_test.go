package keeper

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/scagent/scagent/tasks"
)

// largeOutput is the command of a job that prints the padding.
const largeOutput = "large"

var padding = bytes.Repeat([]byte{'.'}, 192<<10)

// kindWithInput is the kind of job of world.submitAt that has a file, and may be repeated.
const kindWithInput = 5

// checkProgress begins a fault that leaves a working majority. A new job must end while the fault lasts.
func (w *world) checkProgress(random *rand.Rand) {
	if w.wiped {
		w.awaitComplete(3)
	}

	h, _ := w.leader()
	ofFollower := random.IntN(3) == 0
	if ofFollower {
		h = w.beside(h, random)
	}

	kind := []string{"fill", "fill", "fill two, free one", "narrow", "power cut, two return"}[random.IntN(5)]
	w.logf("LASTING FAULT %s: %s", h.Name, kind)
	switch kind {
	case "fill":
		w.fill(h, anyFilled(random))
	case "fill two, free one":
		both := []*host{h, w.beside(h, random)}
		for _, h := range both {
			w.fill(h, anyFilled(random))
		}
		time.Sleep(upTo(random, 3*time.Second))
		w.fill(both[random.IntN(2)], diskRoomy)
	case "narrow":
		w.checkLeaderStays(random, ofFollower)
		return
	case "power cut, two return":
		w.powerCut(random, 2)
	}
	w.finishJob("job")
}

// checkLeaderStays narrows the link of the leader or of a follower, and checks that a large output does not depose the
// leader. It tries again after an election, which an earlier fault may have caused.
func (w *world) checkLeaderStays(random *rand.Rand, ofFollower bool) {
	const tries = 3
	for range tries {
		w.mendAll()
		h, before := w.leader()
		if ofFollower {
			h = w.beside(h, random)
		}
		h.narrow(anyRate(random))

		w.finishJob(largeOutput)
		if before.ctx.Err() == nil {
			return
		}
	}
	w.t.Fatalf("each of %d large outputs has deposed the leader", tries)
}

// finishJob submits a job with an input until a master accepts it, and waits for its result.
func (w *world) finishJob(command string) {
	var ids []tasks.ID
	w.await(func() error {
		for _, p := range w.running() {
			w.probes++
			n := worldJobs + w.probes

			switch {
			case ids != nil:
			case p.host.disk().stopsJournal(): // this may wait for the disk, and shows the leader that it is over its quota
				w.wg.Go(func() { w.submitAt(p, n, kindWithInput, command) })
			default:
				ids = w.submitAt(p, n, kindWithInput, command)
			}
		}
		if ids == nil {
			return errors.New("a majority works, and no master accepts a job")
		}
		return nil
	})

	w.await(func() error {
		open := w.look()
		if j := w.accepted[ids[0]]; j.result == "" && !j.removed {
			return fmt.Errorf("a majority works, and the new task %s does not end: %v", ids[0], open)
		}
		return nil
	})
}
