package agentcmd

import (
	"io"
	"log"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

var discardedLog = log.New(io.Discard, "", 0)

func configuredBy(t *testing.T, args ...string) (*Options, agent.Config) {
	t.Helper()
	o, err := ParseAgent(args, cmdtest.Getenv())
	if err != nil {
		t.Fatal(err)
	}

	cfg, err := agentConfig(o, discardedLog)
	if err != nil {
		t.Fatal(err)
	}
	return o, cfg
}

func shownFor(t *testing.T, args ...string) string {
	o, _ := configuredBy(t, args...)
	return o.show(cmdtest.Getenv())
}

func TestSavedDefaultsConfigureNothing(t *testing.T) {
	_, want := configuredBy(t)
	shown := shownFor(t)
	withoutDefaults, _, _ := strings.Cut(shown, ",\n  \"_defaults\"")

	for name, file := range map[string]string{
		"as shown":          shown,
		"from release 5":    withoutDefaults + "}",
		"from another host": regexp.MustCompile(`"slots": \d+`).ReplaceAllString(shown, `"slots": 4321`),
	} {
		t.Run(name, func(t *testing.T) {
			o, got := configuredBy(t, "-config", cmdtest.WriteFile(t, "saved.json", file))
			if got.SecretFile == secret.SourceOf("", cmdtest.Getenv()).Find() { // this machine's default, if it has one
				got.SecretFile = ""
			}

			if !reflect.DeepEqual(got, want) || len(o.warnings()) > 0 {
				t.Errorf("the file gives\n%+v\nwith the warnings %q; want\n%+v", got, o.warnings(), want)
			}
		})
	}
}

func TestChosenLeaseIsFixedAndGetsWarning(t *testing.T) {
	for name, file := range map[string]string{
		"written by hand": `{"lease": "3s", "_from": "the wiki"}`,
		"given to show":   shownFor(t, "-lease", "3s"),
		"edited":          strings.Replace(shownFor(t), `"lease": "3s"`, `"lease": "9s"`, 1),
	} {
		t.Run(name, func(t *testing.T) {
			o, cfg := configuredBy(t, "-config", cmdtest.WriteFile(t, "saved.json", file))

			said := o.warnings()
			if !cfg.FixedLease || len(said) != 1 || !strings.Contains(said[0], "saved.json") {
				t.Errorf("FixedLease is %t, with the warnings %q; want true, and one that names the file", cfg.FixedLease, said)
			}
		})
	}
}
