package install

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
)

// test/endtoend/install_test.go installs on this machine with a real agent.

func TestLocalServiceGetsUsersSettings(t *testing.T) {
	op := newOperator(t)
	op.write("sudo", "#!/bin/sh\n", 0o755)
	op.vars["XDG_STATE_HOME"] = `/a "50%"`
	op.vars["SCAGENT_CLUSTER"] = "render"
	op.vars["SCAGENT_SECRET_FILE"] = "/keys/pool"
	op.vars[secret.OpenVariable] = "true" // the named secret wins
	op.startAgent(api.Info{Posture: "secured", Addr: "10.0.0.1:44201"})

	status, out := op.run("-dry-run", "--", "-slots", "2")
	for _, line := range []string{
		`PATH="` + op.vars["PATH"] + `"`,
		`XDG_STATE_HOME="/a \"50%\""`,
		`AGENT_OPTIONS="-slots 2 -cluster render -secret-file /keys/pool"`,
	} {
		if status != 0 || !strings.Contains(out, "\n"+line+"\n") {
			t.Errorf("install -dry-run = %d, and lacks %s:\n%s", status, line, out)
		}
	}
	if op.read(binPath)+op.read(unitPath) != "" {
		t.Errorf("a dry run has installed files")
	}
}

func TestLocalServiceOfOpenUserIsOpen(t *testing.T) {
	op := newOperator(t)
	op.vars[secret.OpenVariable] = "true"
	if _, out := op.run("-dry-run"); !strings.Contains(out, `AGENT_OPTIONS="-open"`) {
		t.Errorf("the service lacks -open:\n%s", out)
	}
}

func TestOnlyLocalInstallReplacesPath(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	unit := commonUnit(nil, `Environment="PATH=/my \"5%%\" \\tools:/bin"`, `Environment="XDG_CONFIG_HOME=`+host.path("my config")+`"`)
	host.write(unitPath, unit, 0o644)
	host.write("sudo", "#!/bin/sh\n", 0o755) // doesn't lead to a second service

	for range 2 { // from the unit, and then from the machine's file
		op.mustInstall(host)
		if got, want := host.facts().variables["PATH"], `/my "5%" \tools:/bin`; got != want {
			t.Errorf("after a remote install, PATH is %s, want %s", got, want)
		}
	}
	if got := host.read("my config/scagent/secret"); got != op.read(secretPath) {
		t.Errorf("the secret of the service is %q, want ours", got)
	}

	op.write(unitPath, unit, 0o644)
	_, out := op.run("-dry-run")
	if !strings.Contains(out, `PATH="`+op.vars["PATH"]+`"`) || !strings.Contains(out, `/my config"`) {
		t.Errorf("want the current PATH and the installed XDG_CONFIG_HOME in\n%s", out)
	}
}

func TestLocalInstallNeedsServiceManager(t *testing.T) {
	for goos, want := range map[string]string{"darwin": "launchd", "windows": "at boot"} {
		if err := checkLocalSystem(goos); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("checkLocalSystem(%q) = %v, want a remedy with %q", goos, err, want)
		}
	}

	op := newOperator(t)
	op.write("systemctl", "#!/bin/sh\nexit 1\n", 0o755)
	if status, out := op.run("-dry-run"); status == 0 || !strings.Contains(out, "sudo scagent install") {
		t.Errorf("install without a service manager = %d, want a failure with the remedy\n%s", status, out)
	}
}
