//go:build unix

package suite

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

const nobody = 65534

func probeOwners() error {
	f, err := os.CreateTemp("", "scagent-probe-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	defer f.Close()

	// The tests may run as nobody, who can give a file to itself.
	if err := f.Chown(nobody-1, nobody-1); err != nil {
		return err
	}
	if err := f.Chmod(0); err != nil {
		return err
	}

	_, err = os.ReadFile(f.Name())
	return err
}

func probeOtherUsers() error {
	if err := probeOwners(); err != nil {
		return err
	}
	return runProbe(&syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}, `cd "$0"`, os.TempDir())
}

// runProbe runs a shell line in a child process, so that it changes nothing in this one.
func runProbe(attr *syscall.SysProcAttr, line string, args ...string) error {
	cmd := exec.Command("/bin/sh", append([]string{"-c", line}, args...)...)
	cmd.Dir = "/"
	cmd.SysProcAttr = attr

	out, err := cmd.CombinedOutput()
	if err != nil && len(out) > 0 {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
	}
	return err
}
