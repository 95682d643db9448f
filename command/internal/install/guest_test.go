package install

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestServiceOfGuestHasLowWeight(t *testing.T) {
	for args, wantGuest := range map[string]bool{
		"-guest desk -- -slots 2": true,
		"desk -- -guest":          true,
		"-guest desk -- -guest":   true,
		"desk -- -guest=false":    false,
		"desk -- -name -guest":    false,
		"desk -- -slots 2":        false,
	} {
		c := cmdtest.NewConsole("")
		if status := cmdtest.Run(&c.Env, append([]string{"install", "-dry-run", "-no-secret"}, strings.Fields(args)...)); status != 0 {
			t.Fatalf("install %s = %d, %q", args, status, c.Err.String())
		}

		plan := c.Out.String()
		hasWeight := strings.Contains(plan, "\nSlice=-.slice\nCPUWeight=5\n")
		if hasWeight != wantGuest {
			t.Errorf("install %s: the unit has a low weight: %t, want %t\n%s", args, hasWeight, wantGuest, plan)
		}

		hasOptionOnce := strings.Contains(plan, " -guest\n") && !strings.Contains(plan, "-guest -guest")
		if wantGuest && !hasOptionOnce {
			t.Errorf("install %s: want the option -guest once in\n%s", args, plan)
		}
	}
}
