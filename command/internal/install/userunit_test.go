package install

import (
	"strings"
	"testing"
)

// commonUnit returns a user's unit as release 12 wrote it, with the same settings for all machines.
func commonUnit(options []string, lines ...string) string {
	unit := rootLines.ReplaceAllString(rootUnit("%h/"+binPath, options), "")
	return strings.Replace(unit, "\nExecStart=", "\n"+strings.Join(append(lines, "ExecStart="), "\n"), 1)
}

// facts examines the machine as install does.
func (m *machine) facts() *hostFacts {
	m.t.Helper()
	sh := &shell{ssh: []string{m.path("ssh")}}
	f, err := sh.look(m.t.Context(), "web1", defaultPrefix)
	if err != nil {
		m.t.Fatal(err)
	}
	return &f
}

// become turns m into the machine with this ID, which has the same home directory.
func (m *machine) become(id string) { m.write("systemd-id128", "#!/bin/sh\necho "+id+"\n", 0o755) }

func TestMachinesOfOneHomeHaveTheirOwnService(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	op.mustInstall(host, "--", "-name", `a "b" $c 5% \`)
	unit, options := host.read(unitPath), host.options()
	if !strings.Contains(unit, "\nConditionPathExists=%h/"+machinesDir+"/%m\n") {
		t.Errorf("the unit starts on every machine:\n%s", unit)
	}

	host.become("bb")
	if _, out := uninstallFrom(host); host.read(machinesDir+"/aa") == "" {
		t.Errorf("uninstall on another machine has removed the service: %s", out)
	}
	op.mustInstall(host, "-guest")
	if got := host.options(); got != "-guest" || host.read(unitPath) != unit {
		t.Errorf("the second machine has the options %s, and the unit\n%s", got, host.read(unitPath))
	}
	if _, out := uninstallFrom(host); host.read(unitPath) == "" || host.read(binPath) == "" || host.read(machinesDir+"/bb") != "" {
		t.Errorf("want only the second machine's file removed: %s", out)
	}

	host.become("aa")
	if got := host.options(); got != options || got != shellLine([]string{"-name", `a "b" $c 5% \`}) {
		t.Errorf("the first machine has the options %s, and had %s", got, options)
	}
	if _, out := uninstallFrom(host); host.read(unitPath)+host.read(binPath) != "" {
		t.Errorf("the last uninstall has left files: %s", out)
	}
}

func TestEachMachineIsUpgradedFromCommonUnit(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	host.write(unitPath, commonUnit([]string{"-slots", "2"}), 0o644)

	for _, id := range []string{"aa", "bb"} {
		host.become(id)
		op.mustInstall(host)
		if got := host.facts().variables[optionsVariable]; got != "-slots 2" {
			t.Errorf("machine %s has the options %q, want -slots 2", id, got)
		}
	}
}

func TestUninstallRemovesCommonUnit(t *testing.T) {
	host := newMachine(t)
	host.write(unitPath, commonUnit(nil), 0o644)
	if status, out := uninstallFrom(host); status != 0 || host.read(unitPath) != "" {
		t.Errorf("uninstall = %d, %q; want the unit removed", status, out)
	}
}

func TestEditedPathStaysInForce(t *testing.T) {
	op, host := newOperator(t), newMachine(t)
	host.write(unitPath+".d/override.conf", "[Service]\nEnvironment=A=1 \"PATH=/my tools\"\n", 0o644)

	op.mustInstall(host)
	if got := host.facts().variables["PATH"]; got != "" {
		t.Errorf("the machine's file overrides PATH with %q", got)
	}
}
