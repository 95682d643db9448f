//go:build integration

package scenarios

import (
	"strings"
	"testing"
	"time"
)

func TestCommandsSayThatJoinHasNotSucceeded(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		const complaint = "can't join 10.0.0.4"
		lines := []string{"members", "members -json", "info", "submit -detach train", "map -detach train ::: a"}

		p.must(p.Agent(submitter).SetJoin([]string{"10.0.0.4"}))
		time.Sleep(time.Minute)
		for _, line := range lines {
			if got := p.runWords(line); got.status != 0 || !strings.Contains(got.stdout+got.stderr, complaint) {
				t.Errorf("scagent %s = %+v, want success and %q", line, got, complaint)
			}
		}

		p.Add(t)
		time.Sleep(time.Minute)
		if err := p.Agent(submitter).JoinError(); err != nil {
			t.Errorf("when the host has come, JoinError = %v", err)
		}
	})
}

func TestOneAnswerSufficesForJoin(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.must(p.Agent(submitter).SetJoin([]string{"10.0.0.9", p.Host(2)}))
		time.Sleep(time.Minute)
		p.must(p.Agent(submitter).JoinError())

		p.must(p.Agent(submitter).SetJoin([]string{"10.0.0.9"}))
		time.Sleep(time.Minute)
		p.run(0, "join %s", p.Host(2))
		p.must(p.Agent(submitter).JoinError())
	})
}
