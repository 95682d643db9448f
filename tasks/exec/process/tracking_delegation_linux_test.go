package process

import (
	"errors"
	"fmt"
	"os"
	"testing"
)

// userManager replaces systemctl. Only one of its units has Delegate=yes.
const userManager = `#!/bin/sh
case "$*" in
--user*scagent.service) echo Delegate=yes ;;
*) echo Delegate=no ;;
esac
`

func TestMemoryIsControlledInUnmarkedServiceOfUser(t *testing.T) {
	programs := t.TempDir()
	if err := os.WriteFile(programs+"/systemctl", []byte(userManager), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", programs)

	own := fmt.Sprintf("/user@%d.service/app.slice/", os.Getuid())
	for cgroup, want := range map[string]bool{
		own + "scagent.service":         true,
		own + "terminal.service":        false,
		"/system.slice/scagent.service": false,
	} {
		base := t.TempDir() + cgroup
		dir := base + "/scagent.1"

		// As in the kernel, the controller cannot be enabled before the agent has moved.
		err := errors.Join(
			os.MkdirAll(dir, 0o755),
			os.Symlink(agentCgroup+"/enabled", base+"/cgroup.subtree_control"),
			os.WriteFile(base+"/cgroup.controllers", []byte("cpu memory pids\n"), 0o644),
			os.WriteFile(base+"/cgroup.procs", fmt.Appendln(nil, os.Getpid()), 0o644),
		)
		if err != nil {
			t.Fatal(err)
		}

		err = controlMemory(base, dir)
		enabled, _ := os.ReadFile(dir + "/cgroup.subtree_control")
		if (err == nil) != want || (string(enabled) == "+memory") != want {
			t.Errorf("%s: controlMemory = %v, and tasks have %q; want control: %t", cgroup, err, enabled, want)
		}
	}
}
