package mapcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/submit"
)

func TestKeepHereIsSent(t *testing.T) {
	o, err := cmdtest.Parsed(mapFlags, []string{"-detach", "-keep", "here", "true"})
	if err != nil || o.batch().Options.Keep != api.KeepHere {
		t.Errorf("map -keep here: %v, %+v", err, o.batch().Options)
	}
	if _, err := cmdtest.Parsed(submit.Flags, []string{"-keep", "nas", "true"}); err == nil || !strings.HasSuffix(err.Error(), `expected "here"`) {
		t.Errorf("submit -keep nas: %v", err)
	}
}
