//go:build integration

package scenarios

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
)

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
