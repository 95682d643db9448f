//go:build integration

package scenarios

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

func (p *savingPool) wantAvailable(node int, want bool) {
	p.t.Helper()
	if info := p.Agent(node).Info(); info.Available != want {
		p.t.Errorf("n%d has available %t and draining %t, want available %t", node, info.Available, info.Draining, want)
	}
}

func TestRemoteUnavailabilitySurvivesRestart(t *testing.T) {
	inFleet(t, "n2", "n3", func(t *testing.T, f *fleet) {
		f.wantSaid(0, "available -on n2 off", "n2: unavailable")
		f.Kill(2)
		f.Restart(t, 2)
		time.Sleep(time.Minute)
		f.wantRun(0, []int{3}, "submit", "-all", "train")

		f.wantSaid(0, "available -on n2 on", "n2: available")
		f.wantRun(0, []int{2, 3}, "submit", "-all", "train")
	})
}

func TestRemoteCommandCannotUndoLocalSetting(t *testing.T) {
	inFleet(t, "n2", "n3", func(t *testing.T, f *fleet) {
		f.must(f.Agent(2).SetAvailable(false))
		f.must(f.Agent(3).Drain(t.Context()))

		f.run(0, "available -on n2,n3 -for 1m off")
		time.Sleep(2 * time.Minute)
		f.wantSaid(1, "available -on n2,n3 on", "n3: it was made unavailable on the host itself")
		f.wantAvailable(2, false)
		f.wantAvailable(3, false)

		f.run(0, "available -on n2 off")
		f.must(f.Agent(2).SetAvailable(true))
		f.wantAvailable(2, true)
	})
}

func TestLocalAndRemoteOutagesEndSeparately(t *testing.T) {
	inFleet(t, "n2", "n3", func(t *testing.T, f *fleet) {
		f.run(0, "available -on n2 -for 1h off")
		f.typeOn(2)
		f.run(0, "available -for 1m off")

		time.Sleep(30 * time.Minute)
		f.wantAvailable(2, false)
		time.Sleep(31 * time.Minute)
		f.wantAvailable(2, true)
	})
}

func TestRemoteDrainWaitsForRunningTask(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.run(0, "submit -q -detach -on n2 train")
		program := p.next("")
		time.AfterFunc(time.Hour, func() { program.exit <- 0 })

		began := time.Now()
		p.wantSaid(0, "drain -on n2", "n2: drained")
		if waited := time.Since(began); waited < time.Hour {
			t.Errorf("drain returned after %s, before the task ended", waited)
		}
		p.wantAvailable(2, false)

		p.run(0, "available -on n2 on")
		p.run(0, "submit -q -detach -on n2 train")
		p.next("")
		p.wantSaid(0, "available -on n2 -now off", "stopped 1 task")
	})
}

func TestRemoteChangeReportsEachHost(t *testing.T) {
	inFleet(t, "n2", "n3", func(t *testing.T, f *fleet) {
		f.run(0, "data -on n2 zone=north old=1")
		f.Kill(3)

		said := f.run(1, "data -on n[2-3] -unset old rack=4")
		wantText(t, said, "n2: updated")
		wantText(t, said, "n3: its agent isn't responding")

		time.Sleep(time.Minute)
		f.wantSaid(0, "data -on n2", `n2: {"rack":4,"zone":"north"}`)
		f.run(0, `data -on n2 Instance-Type={"A.b":1}`)
		f.run(0, `data Instance-Type={"A.b":1}`)
		f.wantSaid(2, "data -on n2 {}", "can't replace all data")
	})
}

func TestNewLabelSelectsAtOnce(t *testing.T) {
	inFleet(t, "n2", "n3", func(t *testing.T, f *fleet) {
		f.Delay(20 * time.Millisecond)
		f.run(0, "data -on n2,n3 role=web")
		f.wantRun(0, []int{2, 3}, "submit", "-where", `data.role == "web"`, "train")
	})
}

func TestGuestAndRestrictedHostRefuseRemoteChanges(t *testing.T) {
	restrict := func(i int, cfg *agent.Config) {
		cfg.Guest = i == 2
		if i == 3 {
			cfg.Policy.Kinds = []tasks.Kind{tasks.Function}
		}
	}

	inFleet(t, "n2", "n3", func(t *testing.T, f *fleet) {
		said := f.run(1, "data -on n2,n3 rack=4")
		wantText(t, said, "n2: it is a guest")
		wantText(t, said, "n3: its policy forbids commands")

		if data := string(f.Agent(2).Data()) + string(f.Agent(3).Data()); strings.Contains(data, "rack") {
			t.Errorf("the hosts have the data %s", data)
		}
	}, restrict)
}

func TestOpenPoolAllowsNoRemoteChanges(t *testing.T) {
	withoutSecret := func(_ int, cfg *agent.Config) {
		cfg.SecretFile = ""
		cfg.Open = true
	}

	inFleet(t, "n2", "n3", func(t *testing.T, f *fleet) {
		f.wantSaid(1, "available -on n2 off", "in a pool without a secret")
		f.wantAvailable(2, true)
	}, withoutSecret)
}

func TestConcurrentLabelsAreAllKept(t *testing.T) {
	inFleet(t, "n2", "n3", func(t *testing.T, f *fleet) {
		const keys = 20

		var scripts sync.WaitGroup
		for i := range keys {
			scripts.Go(func() { f.scagent("data", fmt.Sprintf("key%d=1", i)) })
		}
		scripts.Wait()

		f.run(0, "data -unset key0")
		if data := f.run(0, "data"); strings.Count(data, "key") != keys-1 {
			t.Errorf("the data is %s, want all keys but key0", data)
		}
	})
}

func TestDataThatOthersCannotReadIsRefused(t *testing.T) {
	inFleet(t, "n2", "n3", func(t *testing.T, f *fleet) {
		const levels = 9999
		f.wantSaid(1, "data "+strings.Repeat("[", levels)+strings.Repeat("]", levels), "nested 9999 levels deep")
		f.run(0, `data text="%s"`, strings.Repeat("[", levels))
		f.run(0, "members")
	})
}
