//go:build integration

package scenarios

import (
	"os"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

// withAndWithoutKeepers runs a test in both kinds of pool.
func withAndWithoutKeepers(t *testing.T, test func(*testing.T, *savingPool)) {
	t.Run("agent", func(t *testing.T) { inSavingPool(t, nil, test) })
	t.Run("keepers", func(t *testing.T) {
		suite.Thorough(t)
		inSavingPool(t, []string{"n4"}, test)
	})
}

// submitNamed submits a job that stays open.
func (p *savingPool) submitNamed(name string) string {
	p.t.Helper()
	time.Sleep(time.Second)
	return p.run(0, "submit -q -at +24h -name %s x", name)
}

func (p *savingPool) wantMeaning(word, id string) {
	p.t.Helper()
	if got := p.status(word).ID.String(); got != id {
		p.t.Errorf("%s means %s, want %s", word, got, id)
	}
}

func TestNameMeansNewestOrOnlyOpenJob(t *testing.T) {
	withAndWithoutKeepers(t, func(t *testing.T, p *savingPool) {
		p.wantSaid(1, "status last", "there is no last job")
		p.wantSaid(1, "status nightly", "none of your jobs has that name")

		older := p.submitNamed("nightly")
		newer := p.submitNamed("nightly")
		p.wantMeaning("nightly", newer)
		for _, command := range []string{"cancel", "change -hold", "retry"} {
			p.wantSaid(1, command+" nightly", older+", "+newer)
		}

		p.wantSaid(2, "cancel last x", `no job matches "x"`)
		p.wantSaid(2, "retry last echo", "to give a new command, put -- before it")
		p.wantSaid(0, "cancel last", "cancelled 1 task")

		// The first list has the older job, which is open, and lacks the newer one.
		for range 25 {
			p.run(0, "cancel %s", p.submitNamed("other"))
		}
		p.wantMeaning("nightly", newer)

		p.wantSaid(0, "cancel nightly", "cancelled 1 task")
		p.run(130, "wait %s", older)
	})
}

func TestNamesSkipRunsOfSchedules(t *testing.T) {
	withAndWithoutKeepers(t, func(t *testing.T, p *savingPool) {
		schedule := p.run(0, "submit -q -every 1m -name tick x")
		job := p.submitNamed("job")

		(<-p.started).exit <- 0
		<-p.started
		p.wantMeaning("last", job)
		p.wantMeaning("tick", schedule)
	})
}

func TestEndOfIDWinsOverName(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.submitNamed("first")
		p.submitNamed(id)
		p.wantMeaning(id, id)

		short := id[len(id)-8:]
		named := p.submitNamed(short)
		p.wantSaid(0, "cancel "+short, "use the ID "+named)
		p.run(130, "wait first")
	})
}

func TestNamesSkipJobsOfOtherOwners(t *testing.T) {
	inSavingPool(t, []string{"n4"}, func(t *testing.T, p *savingPool) {
		mine := p.submitNamed("job")

		p.api = p.Agent(4).APIHandler()
		p.submitNamed("job")

		p.api = p.Agent(submitter).APIHandler()
		p.wantMeaning("job", mine)
		p.wantMeaning("last", mine)
	})
}

func TestNameOfAnotherHostsJobIsExplained(t *testing.T) {
	inSavingPool(t, []string{"n4"}, func(t *testing.T, p *savingPool) {
		p.api = p.Agent(4).APIHandler()
		p.submitNamed("xml")
		xml := p.status(p.submitNamed("xml")).Run.String()
		nightly := p.status(p.submitNamed("nightly")).Run.String()

		p.api = p.Agent(submitter).APIHandler()
		p.wantSaid(2, "status xml", "you submitted on this host\nscagent: hint: use its ID: "+xml)
		p.wantSaid(1, "cancel nightly", "use its ID: "+nightly)
	})
}

func TestInputNamesJobOnlyWithAfter(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.run(0, "submit -detach -name prep -out state x")
		first := <-p.started
		p.must(os.WriteFile(first.dir+"/state", []byte("of the job"), 0o600))
		first.exit <- 0

		p.must(os.WriteFile("prep", []byte("of this host"), 0o600))
		p.run(0, "submit -detach -in prep:state x")
		p.next("of this host").exit <- 0

		p.run(0, "submit -detach -after prep -after-any last -in prep:state x")
		p.next("of the job").exit <- 0
	})
}

func TestWordThatIsNeitherIDNorNameIsUsageError(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		for command, status := range map[string]int{"status": 2, "logs": 2, "fetch": 2, "cancel": 2, "tasks -after": 2, "wait": 125} {
			p.wantSaid(status, command+" x", `no job matches "x"`+"\nscagent: hint: use an ID that scagent tasks lists")
		}
	})
}
