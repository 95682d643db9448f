//go:build integration

package scenarios

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestConfigCheckWarnsOfEmptyLists(t *testing.T) {
	policy := cmdtest.WriteFile(t, "policy.json", `{"dirs": []}`)
	config := cmdtest.WriteFile(t, "config.json", fmt.Sprintf(`{"policy": %q, "allow": []}`, policy))

	status, _, said := checkedConfig(t, nil, "check", config)
	if status != 0 || strings.Count(said, "is an empty list") != 2 {
		t.Errorf("config check = %d, %q; want 0 and two warnings", status, said)
	}
}

func TestAgentWarnsOfEmptyListsBeforeItStarts(t *testing.T) {
	policy := cmdtest.WriteFile(t, "policy.json", `{"dirs": []}`)
	c := cmdtest.NewConsole("")
	command.Run(&c.Env, []string{"agent", "-policy", policy, "-state-dir", t.TempDir(), "-no-multicast", "-bind", "here:there"})

	if want := `[WARN] agent: policy: "dirs" is an empty list`; !strings.Contains(c.Err.String(), want) {
		t.Errorf("the agent says %q, want %q in it", c.Err.String(), want)
	}
}

func TestJSONFilesAreRejectedInTheirOwnWords(t *testing.T) {
	for _, c := range []struct{ line, content, want string }{
		{"config check ", "{\"slots\": 1,\n}", ":2: JSON doesn't allow a comma before }"},
		{"config show -data @", "{gpu: 1}", "line 1: unexpected 'g', expected a key in double quotes"},
		{"submit -task ", `[]`, "the file is a list, expected an object"},
		{"submit -task ", `{"kind": 1}`, "kind is a number, expected a string"},
		{"submit -task ", `{"type": "file", "args": "a"}`, "args is a string, expected a list"},
		{"submit -task ", `{"kind": "command", "argv": ["a", 1]}`, "task.argv[1] is a number, expected a string"},
	} {
		console := cmdtest.NewConsole("")
		_, console.Vars["SCAGENT_ADDR"] = cmdtest.NewAgent(t, cmdtest.Script)

		args := strings.Split(c.line, " ")
		args[len(args)-1] += cmdtest.WriteFile(t, "f.json", c.content)
		if status := command.Run(&console.Env, args); status == 0 || !strings.Contains(console.Err.String(), c.want) {
			t.Errorf("%s with %s = %d, %q; want %q", c.line, c.content, status, console.Err.String(), c.want)
		}
	}
}
