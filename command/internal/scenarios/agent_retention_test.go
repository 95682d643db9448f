//go:build integration

package scenarios

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
)

// makeModel runs a detached job that makes a file of 200 KB, and returns its id.
func (p *savingPool) makeModel(flags string) string {
	p.t.Helper()
	id := p.run(0, "submit -q -detach -out model %s train", flags)

	r := <-p.started
	r.write("model", id+strings.Repeat("x", 200_000))
	r.exit <- 0

	p.run(0, "wait %s", id)
	return id
}

func TestForgetRefusesJobsThatAreStillWanted(t *testing.T) {
	withAndWithoutKeepers(t, func(t *testing.T, p *savingPool) {
		id := p.makeModel("")
		p.wantSaid(1, "forget "+id, "files that haven't been downloaded")

		later := p.run(0, "submit -q -at +1h -after %s -in %[1]s:model test", id)
		p.wantSaid(1, "forget -force "+later, "hasn't ended")
		p.wantSaid(1, "forget -force "+id, "is needed by "+later[len(later)-8:])

		p.run(0, "cancel %s", later)
		p.run(0, "fetch %s", id)
		p.wantSaid(0, "forget "+id, "deleted job")
		p.run(1, "status %s", id)
	})
}

func TestForgetOfOtherOwnerNeedsForce(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.makeModel("")
		p.wantCopiesOn(submitter, 1)

		p.typeOn(2)
		p.wantSaid(1, "forget "+id, "belongs to")
		p.run(0, "forget -force %s", id)
		p.wantCopiesOn(submitter, 0)
	})
}

func TestKeyOutlastsForgetAndRestart(t *testing.T) {
	withAndWithoutKeepers(t, func(t *testing.T, p *savingPool) {
		id := p.makeModel("-key once")
		p.run(0, "forget -force %s", id)

		for range 2 {
			p.wantSaid(0, "submit -detach -key once train", "has since been removed")
			p.restartSubmitter()
			time.Sleep(time.Minute)
		}
		if len(p.started) > 0 {
			t.Error("the job has run again")
		}
	})
}

func TestNameOfRemovedJobDoesNotMeanOlderOne(t *testing.T) {
	withAndWithoutKeepers(t, func(t *testing.T, p *savingPool) {
		draft := p.makeModel("-name train")
		p.run(0, "forget -force %s", p.makeModel("-name train"))

		for range 2 {
			p.wantSaid(1, "fetch train", `your newest job named "train" was removed at`)
			p.wantSaid(1, "status last", "your last job was removed at")
			p.restartSubmitter()
			time.Sleep(time.Minute)
		}
		p.run(0, "fetch %s", draft)
	})
}

func TestNameInSeveralDirectoriesIsReported(t *testing.T) {
	withAndWithoutKeepers(t, func(t *testing.T, p *savingPool) {
		p.makeModel("-name train")
		t.Chdir(t.TempDir())
		id := p.makeModel("-name train")

		p.wantSaid(0, "fetch train", "using job "+id[len(id)-8:])
	})
}

func TestUnfetchedFilesAboveLimitRemoveOnlyDeliveredOnes(t *testing.T) {
	smallLimit := func(_ int, cfg *agent.Config) { cfg.RetainBytes = 300_000 }

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		fetched := p.makeModel("")
		p.run(0, "fetch %s", fetched)
		p.makeModel("-name first")
		p.makeModel("-name second")
		time.Sleep(time.Minute)

		if got := p.scagent("doctor").stdout; !strings.Contains(got, "results that haven't been downloaded") || !strings.Contains(got, "second") {
			t.Errorf("doctor does not name the jobs:\n%s", got)
		}

		p.wantSaid(0, "status "+fetched, "Removed")
		p.wantSaid(1, "fetch -out-dir again "+fetched, "because the agent had more results than -retain-bytes")
		p.run(0, "fetch -out-dir first first")
	}, smallLimit)
}

func TestScheduleIsForgottenWithItsRuns(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.run(0, "submit -q -every 1m -out model train")
		r := <-p.started
		r.write("model", strings.Repeat("x", 200_000))
		r.exit <- 0
		p.wantCopiesOn(submitter, 1)

		p.run(0, "cancel %s", id)
		p.wantSaid(1, "forget "+id, "files that haven't been downloaded")
		p.run(0, "forget -force %s", id)
		p.wantCopiesOn(submitter, 0)
	})
}
