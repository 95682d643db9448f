//go:build integration

package agent_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/secret"
)

func (h *programHost) defaultSecret() string { return (&secret.Source{Env: h.env}).Places()[0] }

// An open deployment stands for one of release 11 that names no secret.
func open(cfg *agent.Config) { cfg.Open = true }

func TestProgramKeepsItsJobsWithAndWithoutDefaultSecret(t *testing.T) {
	t.Parallel()

	// In each sequence of deployments, all are one service.
	for name, c := range map[string]struct {
		hasAskedSecret bool
		sequence       []string
	}{
		"upgrade and an old copy's restart":   {false, []string{"open", "default", "open", "default"}},
		"the README's program":                {false, []string{"open", "default", "named", "open"}},
		"upgrade beside the user's pool":      {true, []string{"open", "default", "default"}},
		"line with DefaultSecretFile dropped": {true, []string{"named", "default", "named"}},
	} {
		t.Run(name, func(t *testing.T) {
			onProgramHost(t, func(t *testing.T, h *programHost) {
				var id string
				for i, how := range c.sequence {
					if c.hasAskedSecret && how != "open" && secret.CheckReplaceable(h.defaultSecret()) == nil {
						h.must(secret.Replace(h.defaultSecret(), secret.Chain{{Secret: secret.New()}}, false))
					}

					// The name changes too, as with a pod's name.
					next := h.deploy(deployment{name: how + string(rune('a'+i)), configure: func(cfg *agent.Config) {
						cfg.Open = how == "open"
						if how == "named" {
							cfg.SecretFile = h.defaultSecret()
						}
					}})
					if i == 0 {
						id = next.Self().ID
						next.enqueue(t, "ann", "", time.Hour)
					}
					if got := next.Self().ID; got != id {
						t.Fatalf("deployment %d, %s, has the ID %s, want %s", i, how, got, id)
					}

					if i == len(c.sequence)-1 {
						time.Sleep(2 * time.Hour)
					}
					next.stop(t)
				}

				if runs := h.runsOf("shop", "ann"); len(runs) != 1 {
					t.Errorf("the job has run %d times", len(runs))
				}
			})
		})
	}
}

func TestStagingWithoutSecretStaysApartFromProduction(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		staging := h.deploy(deployment{name: "staging", configure: open})
		stagingID := staging.Self().ID
		staging.stop(t)

		h.must(secret.Replace(h.defaultSecret(), secret.Chain{{Secret: secret.New()}}, false))
		named := deployment{name: "production", configure: func(cfg *agent.Config) { cfg.SecretFile = h.defaultSecret() }}
		production := h.deploy(named)
		productionID := production.Self().ID
		production.stop(t)

		for range 2 {
			staging = h.deploy(deployment{name: "staging", service: "staging"})
			if staging.Self().ID != stagingID {
				t.Fatal("staging has lost its directory")
			}
			staging.enqueue(t, "ann", "", time.Hour)
			staging.stop(t)

			production = h.deploy(named)
			time.Sleep(30 * time.Minute)
			if production.Self().ID != productionID || len(production.Members()) != 1 {
				t.Fatal("production has lost its directory, or has taken over the jobs of staging")
			}
			production.stop(t)
		}
	})
}

func TestOpenVariableReachesPrograms(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		getenv := h.env.Getenv
		posture := func(variable string) string {
			h.env.Getenv = func(name string) string {
				if name == secret.OpenVariable {
					return variable
				}
				return getenv(name)
			}

			program := h.start("shop")
			defer program.stop(t)
			return program.Info().Posture
		}

		if got := posture("") + " " + posture("true"); got != "secured open" {
			t.Errorf("without and with the variable, the program is %s", got)
		}

		_, err := secret.MarkShared(h.defaultSecret())
		h.must(err)
		if got := posture("true"); got != "secured" {
			t.Errorf("with a shared secret and the variable, the program is %s", got)
		}
	})
}

func TestNamedSecretWinsOverOpenVariable(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	t.Setenv("SCAGENT_SECRET_FILE", file)
	t.Setenv(secret.OpenVariable, "true")

	if got := agent.DefaultSecretFile(); got != file {
		t.Errorf("DefaultSecretFile = %q, want the named %s", got, file)
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("DefaultSecretFile has created the file")
	}
}
