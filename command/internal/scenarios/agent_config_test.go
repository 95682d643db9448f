//go:build integration

package scenarios

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

// checkedConfig runs "scagent config" with an empty home directory.
func checkedConfig(t *testing.T, env map[string]string, args ...string) (status int, stdout, stderr string) {
	t.Helper()
	c := cmdtest.NewConsole("")
	c.Vars["HOME"], c.Vars["XDG_CONFIG_HOME"] = t.TempDir(), ""
	for k, v := range env {
		c.Vars[k] = v
	}
	status = command.Run(&c.Env, append([]string{"config"}, args...))
	return status, c.Out.String(), c.Err.String()
}

func TestConfigCheckReportsEveryMistakeWithLine(t *testing.T) {
	t.Parallel()
	good := cmdtest.WriteFile(t, "good.json", `{"_comment": "this node", "slots": 2, "data": {"gpu": "a100"}}`)
	if status, out, said := checkedConfig(t, nil, "check", good); status != 0 || out != "an agent would start with "+good+"\n" || said != "" {
		t.Errorf("check of a good file = %d, %q, %q", status, out, said)
	}
	bad := cmdtest.WriteFile(t, "bad.json", "{\n\"slots\": \"x\",\n\"profile\": \"moon\",\n\"lease\": \"1ms\",\n\"run-as\": \"no-such-user\",\n\"name\": \"n1\"}")
	status, out, said := checkedConfig(t, map[string]string{"SCAGENT_SLOTS": "3"}, "check", bad)
	if status != 1 || out != "" || strings.Count(said, "\n") != 4 {
		t.Errorf("check of a bad file = %d, %q, %q; want 1 and a line for each of four mistakes", status, out, said)
	}
	for _, want := range []string{
		bad + `:2: slots: invalid value "x": expected a whole number`,
		bad + `:3: profile: invalid value "moon": expected one of lan, wan, local`,
		bad + `:4: lease: agent: invalid Lease 1ms: expected at least 100ms`,
		bad + `:5: -run-as: user "no-such-user" doesn't exist on this host`,
	} {
		if !strings.Contains(said, want+"\n") {
			t.Errorf("said %s; want %s", said, want)
		}
	}
	for content, want := range map[string]string{
		"{\n\"slot\": 1}":            `:2: unknown key "slot"` + "\nscagent: hint: " + `did you mean "slots"?`,
		"{\n\"name\": \"x\"\n\"a\"}": ":3: ",
	} {
		file := cmdtest.WriteFile(t, "c.json", content)
		if status, _, said := checkedConfig(t, nil, "check", file); status != 1 || !strings.HasPrefix(said, "scagent: error: "+file+want) || strings.Count(said, "\n") != 1+strings.Count(want, "\n") {
			t.Errorf("check of %s = %d, %q; want 1 and %s", content, status, said, want)
		}
	}
	if status, _, said := checkedConfig(t, nil, "chekc"); status != 2 || said != "scagent: error: expected a subcommand: check or show\nscagent: hint: for usage, see: scagent config -h\n" {
		t.Errorf("config chekc = %d, %q", status, said)
	}
}

func TestConfigShowPrintsValidConfiguration(t *testing.T) {
	t.Parallel()
	file := cmdtest.WriteFile(t, "c.json", "{\n\"name\": \"file\",\n\"cluster\": \"file\",\n\"join\": [\"127.0.0.1:7\"],\n\"data\": \"\\\"text\\\"\"}")
	vars := map[string]string{"SCAGENT_CLUSTER": "env"}
	status, out, said := checkedConfig(t, vars, "show", "-config", file, "-slots", "3")
	if status != 0 || said != "" {
		t.Fatalf("config show = %d, %q", status, said)
	}
	var shown struct {
		Name, Cluster string
		Slots         int
		Join          []string
		Data          string
		Lease         string
		From          map[string]string `json:"_from"`
	}
	if err := json.Unmarshal([]byte(out), &shown); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if shown.Name != "file" || shown.Cluster != "env" || shown.Slots != 3 || len(shown.Join) != 1 || shown.Data != `"text"` || shown.Lease != "3s" {
		t.Errorf("config show = %s", out)
	}
	for key, want := range map[string]string{"name": "file " + file + ":2", "cluster": "environment SCAGENT_CLUSTER", "slots": "flag -slots", "lease": "default"} {
		if shown.From[key] != want {
			t.Errorf("%s is from %q, want %q", key, shown.From[key], want)
		}
	}
	again := cmdtest.WriteFile(t, "again.json", out)
	if status, _, said := checkedConfig(t, nil, "check", again); status != 0 {
		t.Errorf("config check of what show printed = %d, %s", status, said)
	}
	_, second, _ := checkedConfig(t, nil, "show", "-config", again)
	before, _, _ := strings.Cut(out, `"_from"`)
	if after, _, _ := strings.Cut(second, `"_from"`); after != before {
		t.Errorf("config show of its own output:\n%s\nwant\n%s", after, before)
	}
}
