//go:build integration

package scenarios

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestUnknownZoneWarning(t *testing.T) {
	a := newJobAgent(t)
	t.Setenv("TZ", "Europe/Berlim")

	const warning = `can't determine this host's time zone, so times are in UTC: TZ is "Europe/Berlim"`
	a.run("submit -at 2200-01-01T06:00 x", 0, warning)
	a.run("map -every @daily x ::: 1", 0, warning)

	c := cmdtest.NewConsole("")
	status := command.Run(&c.Env, []string{"submit", "-addr", a.addr, "-at", "+2h", "-every", "1h", "x"})
	if status != 0 || strings.Contains(c.Err.String(), "zone") {
		t.Errorf("submit with durations = %d, %q; want no warning", status, c.Err.String())
	}
}
