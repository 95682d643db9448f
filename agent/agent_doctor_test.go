package agent_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/exec/fitness"
)

func TestDiagnoseFindsUnfitWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2)
		c.WaitMembers(t)
		causes := func(i int) (causes []api.Cause) {
			found, err := c.Agent(i).Diagnose(t.Context(), []string{c.Host(3 - i)})
			if err != nil || len(found.Checked) == 0 {
				t.Fatalf("Diagnose = %+v, %v", found, err)
			}
			for _, f := range found.Findings {
				causes = append(causes, f.Cause)
			}
			return causes
		}
		if got := causes(1); len(got) > 0 {
			t.Errorf("in a healthy pool Diagnose finds %v, want nothing", got)
		}
		c.Agent(2).SetUnfit(fitness.DiskFull)
		time.Sleep(5 * time.Second) // gossip
		for i := range 2 {
			if got := causes(i + 1); len(got) != 1 || got[0] != fitness.DiskFull {
				t.Errorf("while the disk of n2 is full, n%d finds %v", i+1, got)
			}
		}
		if _, err := c.Agent(1).Diagnose(t.Context(), []string{"a b"}); err == nil {
			t.Error("Diagnose of an address that cannot be read = nil, want an error")
		}
	})
}

func TestDiagnoseMissesKilledAgentUnlessItBelongedToCommand(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		temporary bool
		role      membership.Role
		isSilent  bool // its host answers no packet
		isMissed  bool
	}{
		"agent of a command":       {true, membership.RoleMaster, false, false},
		"command on a silent host": {true, membership.RoleMaster, true, false},
		"temporary worker":         {true, membership.RoleWorker, false, true},
		"permanent master":         {false, membership.RoleMaster, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := agenttest.New(t, 3, agenttest.KeepState(t), func(i int, cfg *agent.Config) {
					if i != 3 {
						return
					}
					cfg.Roles = []membership.Role{test.role}
					if test.temporary {
						cfg.Temporary = true
						cfg.StateDir = ""
					}
				})
				c.WaitMembers(t)
				if test.isSilent {
					c.Cut(1, 3)
					c.Cut(2, 3)
				}
				c.Kill(3)

				for _, pause := range []time.Duration{0, time.Minute} { // before and after gossip has noticed it
					time.Sleep(pause)
					found, err := c.Agent(1).Diagnose(t.Context(), nil)
					if isMissed := len(found.Findings) > 0; err != nil || isMissed != test.isMissed {
						t.Errorf("%v after the kill, Diagnose = %+v, %v; want findings: %v", pause, found.Findings, err, test.isMissed)
					}
				}
			})
		})
	}
}

// It runs outside a bubble, because all lookups of a process share the channels of the resolver.
func TestDiagnoseGivesOneCauseForUnknownName(t *testing.T) {
	t.Parallel()
	found, err := agenttest.New(t, 1).Agent(1).Diagnose(t.Context(), []string{"head..lan"}) // a malformed name fails at once
	if err != nil || len(found.Findings) != 1 || found.Findings[0].Cause != api.CauseName {
		t.Errorf("Diagnose = %+v, %v; want only the name as the cause", found.Findings, err)
	}
}
