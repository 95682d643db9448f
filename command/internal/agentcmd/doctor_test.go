package agentcmd

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

// lonely is a fakeAgent whose diagnosis lasts a second.
type lonely struct {
	*fakeAgent
	found []api.Finding
}

func (l *lonely) Diagnose(context.Context, []string) (api.Diagnosis, error) {
	time.Sleep(time.Second)
	return api.Diagnosis{Findings: l.found}, nil
}

func TestWarningWhenAloneNamesLikeliestCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &lonely{newFakeAgent(), []api.Finding{{Cause: "disk-full", Text: "full"}, {Cause: api.CauseTCP, Text: "TCP is blocked", Remedy: "open it", Command: "ufw allow 44201"}, {Cause: api.CauseCluster, Text: "other"}}}
		var log cmdtest.Buffer
		logger, _ := NewLogger(&log, "INFO")
		logger.SetFlags(0)
		k := &agentProcess{agent: a, logger: logger}
		k.warnIfAlone()
		time.Sleep(time.Minute)
		said := log.String()
		if !strings.Contains(said, "[WARN] agent: no other member found in 10s: TCP is blocked; hint: open it: ufw allow 44201\n") || strings.Contains(said, "full") {
			t.Errorf("the log says %s", said)
		}
	})
}
