package links

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// quickWithAgent lists the packages whose quick tests link an agent. They are unit tests of code that imports it, or
// examples. Linking takes seconds for each of them, so any other such test belongs behind the tag integration.
var quickWithAgent = []string{
	"agent",
	"agent/agenttest",
	"agent/client",
	"command",
	"command/internal/admin",
	"command/internal/agentcmd",
	"command/internal/calls",
	"command/internal/demo",
	"command/internal/hints",
	"command/internal/install",
	"command/internal/jobflags",
	"command/internal/mapcmd",
	"command/internal/sender",
	"command/internal/submit",
	"tasks",
}

func TestNoFurtherQuickTestLinksAnAgent(t *testing.T) {
	// The empty -tags overrides the tag in GOFLAGS.
	list := exec.Command("go", "list", "-tags=", "-test", "-f", `{{.ImportPath}};{{join .Deps ";"}}`, "./...")
	list.Dir = "../.."
	list.Stderr = t.Output()

	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}

	var found []string
	for line := range strings.Lines(string(out)) {
		names := strings.Split(strings.TrimSpace(line), ";")
		pkg, isTestBinary := strings.CutSuffix(strings.TrimPrefix(names[0], module), ".test")

		// A package that is compiled again for a test has that test's name after its own.
		isAgent := func(name string) bool { return name == module+"agent" || strings.HasPrefix(name, module+"agent [") }
		if isTestBinary && slices.ContainsFunc(names[1:], isAgent) {
			found = append(found, pkg)
		}
	}

	if !slices.Contains(found, "agent") {
		t.Fatalf("the tests of package agent are not among %q", found)
	}
	for _, pkg := range found {
		if !slices.Contains(quickWithAgent, pkg) {
			t.Errorf("the quick tests of %s link an agent; put them behind //go:build integration", pkg)
		}
	}
}
