//go:build unix

package command

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// fixUmask removes the owner's bits from the umask, so that this process and its tasks can use the
// files that they make.
func fixUmask() { syscall.Umask(syscall.Umask(0o077) &^ 0o700) }

// addShellToPath adds /bin to PATH if the shell is not found without it. On NixOS, the PATH of a service
// lacks the shell.
func addShellToPath() {
	if _, err := exec.LookPath("sh"); err != nil {
		if _, err := os.Stat("/bin/sh"); err == nil {
			os.Setenv("PATH", strings.TrimPrefix(os.Getenv("PATH")+":/bin", ":"))
		}
	}
}
