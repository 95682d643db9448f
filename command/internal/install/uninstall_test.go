package install

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func uninstallFrom(host *machine) (int, string) {
	c := cmdtest.NewConsole("")
	status := cmdtest.Run(&c.Env, []string{"uninstall", "-ssh", host.path("ssh"), "web1"})
	return status, c.Out.String() + c.Err.String()
}

func TestUninstallKeepsJobsAndSecret(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	op.mustInstall(host)
	op.mustInstall(host) // the binary that is there now is still install's

	want := fmt.Sprintf("web1: removed the service and %s; kept the jobs in %s and the secret in %s\n",
		host.path(binPath), host.path(".local/state/scagent"), host.path(secretPath))
	if status, out := uninstallFrom(host); status != 0 || out != want {
		t.Errorf("uninstall = %d, %q; want %q", status, out, want)
	}
	if host.read(binPath)+host.read(unitPath) != "" || host.read(secretPath) == "" {
		t.Errorf("want the secret, but neither the binary nor the service")
	}

	if status, out := uninstallFrom(host); status != 0 || !strings.Contains(out, "nothing was removed") {
		t.Errorf("a second uninstall = %d, %q", status, out)
	}
}

func TestUninstallKeepsUsersBinary(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	host.write(binPath, host.read("program"), 0o755)
	op.mustInstall(host)
	op.mustInstall(host, "--", "-state-dir", "/my/jobs")

	status, out := uninstallFrom(host)
	if status != 0 || host.read(unitPath) != "" || host.read(binPath) == "" || !strings.Contains(out, "jobs in /my/jobs ") {
		t.Errorf("uninstall = %d, %q; want only the service removed", status, out)
	}
}

func TestUninstallLeavesOtherServicesAlone(t *testing.T) {
	host := newMachine(t)
	host.write(unitPath, "[Service]\nExecStart=%h/.local/bin/scagent agent\n", 0o644)
	if status, out := uninstallFrom(host); status != 1 || host.read(unitPath) == "" {
		t.Errorf("uninstall of a handwritten service = %d, %q", status, out)
	}

	host = newMachine(t)
	host.write("apk", "#!/bin/sh\n", 0o755)
	if status, out := uninstallFrom(host); status != 1 || !strings.Contains(out, "package manager") {
		t.Errorf("uninstall of a package = %d, %q", status, out)
	}
}

func TestInstalledBinary(t *testing.T) {
	for service, want := range map[string]string{
		rootUnit("/opt/bin/scagent", nil):              "/opt/bin/scagent",
		userUnit(&hostFacts{}, binPath, nil):           binPath,
		openrcScript("/usr/local/bin/scagent", nil):    "/usr/local/bin/scagent",
		"ExecStart=/bin/nice /opt/bin/scagent agent\n": "",
	} {
		if got := installedBinary(service); got != want {
			t.Errorf("installedBinary = %q, want %q, for\n%s", got, want, service)
		}
	}
}
