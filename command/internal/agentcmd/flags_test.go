package agentcmd

import (
	"encoding/json"
	"io"
	"log"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/flagfile"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/policy"
)

func TestConfigurationPrecedence(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"1.json":    `{"name": "file1", "cluster": "file1", "slots": 1, "drain_timeout": "8s"}`,
		"2.json":    "{\n  \"slots\": 2,\n  \"join\": [\"a\", \"b\"],\n  \"no-multicast\": true,\n  \"data\": {\"x\": [1, 2]}\n}\n",
		"other.txt": `not JSON`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	args := []string{"-config", dir, "-name", "flag", "-role", "worker", "-http", "127.0.0.1:0"}
	o, err := ParseAgent(args, cmdtest.Getenv("SCAGENT_API_GROUP=ops", "SCAGENT_NAME=env", "SCAGENT_CLUSTER=env", "SCAGENT_ROLE=master", "SCAGENT_LOG_LEVEL=debug", "SCAGENT_BIND="))
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := agentConfig(o, log.New(io.Discard, "", 0))
	if err != nil {
		t.Fatal(err)
	}
	for what, pair := range map[string][2]any{
		"name":          {cfg.Name, "flag"},
		"roles":         {cfg.Roles, []membership.Role{membership.RoleWorker}},
		"cluster":       {cfg.Cluster, "env"},
		"http":          {cfg.HTTP, "127.0.0.1:0"},
		"api group":     {cfg.APIGroup, "ops"},
		"log level":     {o.logLevel, "DEBUG"},
		"slots":         {cfg.Slots, 2},
		"join":          {cfg.Join, []string{"a", "b"}},
		"multicast":     {cfg.Multicast, false},
		"data":          {string(cfg.Data), `{"x":[1,2]}`},
		"drain timeout": {o.drainTimeout, 8 * time.Second},
		"lease":         {cfg.Lease, 3 * time.Second},
		"profile":       {cfg.Profile, "lan"},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Errorf("%s = %v, want %v", what, pair[0], pair[1])
		}
	}
}

func TestAgentDefaults(t *testing.T) {
	o, err := ParseAgent(nil, cmdtest.Getenv())
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := agentConfig(o, log.New(io.Discard, "", 0))
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Slots < 1 || !cfg.Multicast || cfg.Cluster != "default" || len(cfg.Roles) != 2 || cfg.Insecure || o.drainTimeout != 7*time.Second || o.logLevel != "INFO" {
		t.Errorf("defaults: %+v", cfg)
	}
}

func TestAgentRejectsInvalidConfiguration(t *testing.T) {
	file := func(content string) []string { return []string{"-config", cmdtest.WriteFile(t, "c.json", content)} }
	for _, c := range []struct {
		name string
		args []string
		env  string
		want string
	}{
		{"operand", []string{"x"}, "", `unexpected argument "x"`},
		{"slots", []string{"-slots", "0"}, "", "invalid -slots 0: expected at least 1"},
		{"slots in the environment", nil, "SCAGENT_SLOTS=abc", `SCAGENT_SLOTS: invalid value "abc": expected a whole number`},
		{"role", []string{"-role", "boss"}, "", `invalid -role "boss": expected one of worker, master, tracker`},
		{"profile", []string{"-profile", "moon"}, "", `invalid -profile "moon": expected one of lan, wan, local`},
		{"level", nil, "SCAGENT_LOG_LEVEL=loud", `SCAGENT_LOG_LEVEL: invalid value "loud": expected one of TRACE, DEBUG, INFO, WARN, ERR`},
		{"lease", []string{"-lease", "3"}, "", `invalid -lease "3": expected a duration`},
		{"cluster", []string{"-cluster="}, "", "-cluster is empty"},
		{"allow in a file", file(`{"allow": ["command", "dance"]}`), "", `c.json:1: allow: invalid value "dance": expected one of command, file, git, js, function`},
		{"secret and insecure", []string{"-secret-file", "x", "-insecure"}, "", "-insecure and -secret-file can't be used together"},
		{"half a PKI", []string{"-tls-ca", "x"}, "", "-tls-ca, -tls-cert and -tls-key must be used together"},
		{"no file", []string{"-config", "/nowhere/c.json"}, "", "-config: stat /nowhere/c.json"},
		{"unknown key", file("{\n\"name\": \"x\",\n\t\"drain-timout\": \"1s\"}"), "", `c.json:3: unknown key "drain-timout"; hint: did you mean "drain-timeout"?`},
		{"strange key", file(`{"zzzzzz": 1}`), "", `c.json:1: unknown key "zzzzzz"`},
		{"config in config", file(`{"config": "x"}`), "", `c.json:1: unknown key "config"`},
		{"key twice", file("{\"state-dir\": \"a\",\n\"state_dir\": \"b\"}"), "", `c.json:2: duplicate key "state_dir"`},
		{"bad value", file("{\"slots\":\n \"x\"}"), "", `c.json:1: slots: invalid value "x": expected a whole number`},
		{"null", file(`{"name": null}`), "", "c.json:1: name: invalid value null: expected one value"},
		{"object", file(`{"name": {}}`), "", "c.json:1: name: invalid value {}: expected one value"},
		{"list for one", file(`{"name": ["a"]}`), "", `c.json:1: name: invalid value ["a"]: expected one value`},
		{"no object", file(`[1]`), "", "c.json:1: expected a JSON object"},
		{"empty", file(``), "", "c.json:1: expected a JSON object"},
		{"cut", file(`{"name": "x"`), "", "c.json:1: "},
		{"no JSON", file(`{"name" "x"}`), "", "c.json:1: "},
		{"two objects", file(`{} {}`), "", "c.json:1: unexpected text after the JSON object"},
		{"large", file(strings.Repeat(" ", flagfile.MaxBytes+1)), "", "is larger than 1048576 bytes"},
		{"data", []string{"-data", "x"}, "", `invalid -data "x": expected KEY=VALUE, JSON or @FILE`},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := ParseAgent(c.args, cmdtest.Getenv(c.env))
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("agent %q %s = %v, want one line with %q", c.args, c.env, err, c.want)
			}
		})
	}
}

func TestDataValues(t *testing.T) {
	file := cmdtest.WriteFile(t, "d.json", "{\n \"from\": \"file\" }\n")
	for _, c := range []struct {
		name string
		args []string
		want string // "": an error
	}{
		{"strings", []string{"a=b", "c=d=e"}, `{"a":"b","c":"d=e"}`},
		{"JSON values", []string{"n=1", "b=true", `l=[1, 2]`, "s=\"x\"", "z=null", "e="}, `{"b":true,"e":"","l":[1,2],"n":1,"s":"x","z":null}`},
		{"large numbers stay", []string{"n=9007199254740993"}, `{"n":9007199254740993}`},
		{"JSON replaces", []string{"a=1", `{"b": 2}`, "c=3"}, `{"b":2,"c":3}`},
		{"any JSON", []string{"[1]"}, `[1]`},
		{"file", []string{"a=1", "@" + file}, `{"from":"file"}`},
		{"key in a list", []string{"[1]", "a=1"}, ""},
		{"no value", []string{"a"}, ""},
		{"no key", []string{"=a"}, ""},
		{"broken JSON", []string{`{"a"=1}`}, ""},
		{"no file", []string{"@/nowhere"}, ""},
		{"file without JSON", []string{"@" + cmdtest.WriteFile(t, "x", "hello")}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := &DataValue{}
			err := d.Apply(c.args)
			if (err != nil) != (c.want == "") || err == nil && string(d.Raw) != c.want {
				t.Errorf("%q = %s, %v; want %s", c.args, d.Raw, err, c.want)
			}
			if err == nil && !json.Valid(d.Raw) {
				t.Errorf("%s is not JSON", d.Raw)
			}
		})
	}
}

func TestPolicyFromFileAndFlags(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("limits of processes need Linux")
	}

	file := cmdtest.WriteFile(t, "p.json", `{"kinds": ["js"], "run_as": "a", "limits": {"open_files": 64}}`)
	config := func(args ...string) (policy.Policy, error) {
		o, err := ParseAgent(args, cmdtest.Getenv())
		if err != nil {
			t.Fatal(err)
		}
		cfg, err := agentConfig(o, log.New(io.Discard, "", 0))
		return cfg.Policy, err
	}
	for _, c := range []struct {
		name  string
		args  []string
		kinds []tasks.Kind
		runAs string
	}{
		{"nothing", nil, nil, ""},
		{"file", []string{"-policy", file}, []tasks.Kind{tasks.JS}, "a"},
		{"flags", []string{"-allow", "git,file", "-run-as", "b"}, []tasks.Kind{tasks.Git, tasks.File}, "b"},
		{"flags beat the file", []string{"-policy", file, "-allow", "command", "-run-as", "b"}, []tasks.Kind{tasks.Command}, "b"},
	} {
		p, err := config(c.args...)
		if err != nil || !reflect.DeepEqual(p.Kinds, c.kinds) || p.RunAs != c.runAs || (p.Limits.OpenFiles == 64) != slices.Contains(c.args, "-policy") {
			t.Errorf("%s: %+v, %v", c.name, p, err)
		}
	}
	for _, c := range []struct{ name, file, want string }{
		{"none", "/nowhere/p.json", "-policy: open /nowhere/p.json"},
		{"bad", cmdtest.WriteFile(t, "bad.json", "{\n\"kind\": 1}"), "bad.json: line 2: unknown field \"kind\""},
	} {
		if _, err := config("-policy", c.file); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v, want one line with %q", c.name, err, c.want)
		}
	}
}

func TestHooksComeFromFlagsEnvironmentAndFiles(t *testing.T) {
	file := cmdtest.WriteFile(t, "hooks.json", `{"on_event": ["a=one, two", "b.**=X=1 three"], "hook-timeout": "5s"}`)
	for _, c := range []struct {
		name string
		args []string
		env  string
		want []hook.Hook
	}{
		{"none", nil, "", nil},
		{"flags", []string{"-on-event", "a=1, 2", "-on-event=b=3", "-config", file}, "SCAGENT_ON_EVENT=c=4", []hook.Hook{{Pattern: "a", Command: "1, 2"}, {Pattern: "b", Command: "3"}}},
		{"environment", []string{"-config", file}, "SCAGENT_ON_EVENT=c=4, 5", []hook.Hook{{Pattern: "c", Command: "4, 5"}}},
		{"file", []string{"-config", file}, "", []hook.Hook{{Pattern: "a", Command: "one, two"}, {Pattern: "b.**", Command: "X=1 three"}}},
	} {
		o, err := ParseAgent(c.args, cmdtest.Getenv(c.env))
		if err != nil {
			t.Fatal(err)
		}
		cfg, err := agentConfig(o, log.New(io.Discard, "", 0))
		timeout := hook.DefaultTimeout
		if c.args != nil {
			timeout = 5 * time.Second
		}
		if err != nil || !slices.Equal(cfg.Hooks, c.want) || cfg.HookTimeout != timeout {
			t.Errorf("%s: hooks are %q for %v, %v, want %q for %v", c.name, cfg.Hooks, cfg.HookTimeout, err, c.want, timeout)
		}
	}
}

func TestGivenLeaseIsFixedEvenIfItIsTheDefault(t *testing.T) {
	for _, c := range []struct {
		args, env []string
		want      bool
	}{
		{want: false},
		{args: []string{"-lease", "3s"}, want: true},
		{env: []string{"SCAGENT_LEASE=3s"}, want: true},
	} {
		o, err := ParseAgent(c.args, cmdtest.Getenv(c.env...))
		if err != nil {
			t.Fatal(err)
		}

		cfg, err := agentConfig(o, log.New(io.Discard, "", 0))
		if err != nil || cfg.FixedLease != c.want {
			t.Errorf("with %q and %q, FixedLease is %t, error %v; want %t", c.args, c.env, cfg.FixedLease, err, c.want)
		}
	}
}
