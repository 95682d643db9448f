package agentcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestResourcesInConfigurationFile(t *testing.T) {
	file := cmdtest.WriteFile(t, "c.json", `{"resource": ["matlab=5", "memory=1GB"]}`)
	getenv := func(string) string { return "" }
	o, err := ParseAgent([]string{"-config", file}, getenv)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := o.show(getenv), `"resource": "matlab=5,memory=1000000000"`; !strings.Contains(got, want) {
		t.Errorf("config show has no %s:\n%s", want, got)
	}
}
