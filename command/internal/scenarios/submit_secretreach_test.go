//go:build integration

package scenarios

import (
	"strings"
	"testing"
)

func TestSecretVariableNamesTokenHost(t *testing.T) {
	t.Setenv("KEY", "sesame")

	inTokenPool(t, func(t *testing.T, p *savingPool) {
		failedJob := func(line string) string {
			defer p.failNext()
			return p.run(0, "%s", line)
		}

		for line, warns := range map[string]bool{
			"submit -detach -secret-env KEY x":              true,
			"map -detach -secret-env KEY x ::: a":           true,
			"map -detach -secret-env KEY -env A={} x ::: a": true,
			"map -detach -secret-env KEY -on n2 x ::: a":    true,
			"submit -detach -secret-env KEY -trusted x":     false,
			"submit -detach -secret-env KEY -on n3 x":       false,
			"submit -detach -secret-env KEY -except n2 x":   false,
			"submit -detach -env KEY x":                     false,

			"retry -secret-env KEY " + failedJob("submit -q -detach x"):               true,
			"retry -on n2 " + failedJob("submit -q -detach -on n3 -secret-env KEY x"): true,
			"retry -secret-env KEY " + failedJob("map -q -detach x ::: a"):            true,
			"retry -secret-env KEY " + failedJob("submit -q -detach -trusted x"):      false,
		} {
			said := failedJob(line)
			if got := strings.Contains(said, "may be sent to n2, which has only a worker token"); got != warns {
				t.Errorf("%s says %q, want a warning = %t", line, said, warns)
			}
		}
	})
}

func TestFollowerLearnsThatTokenHostGotSecret(t *testing.T) {
	t.Setenv("KEY", "sesame")

	inTokenPool(t, func(t *testing.T, p *savingPool) {
		go func() {
			for range 2 {
				p.next("").exit <- 0
			}
		}()

		if said := p.run(0, "map -secret-env KEY -on n2 x ::: a b"); strings.Count(said, "was sent to n2") != 1 {
			t.Errorf("map says %q, want one notice about n2", said)
		}
	})
}
