package sandbox

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
)

func TestFailedProbeNamesCauseAndRemedy(t *testing.T) {
	clone := namespaceError
	denied := &helperError{text: "mount /: permission denied", errno: unix.EACCES}
	invalid := &helperError{text: "mount overlay: invalid argument", errno: unix.EINVAL}

	for _, c := range []struct {
		err  error
		host host
		want string
	}{
		{denied, host{appArmor: true}, "AppArmor profile docs/deploy/scagent.apparmor"},
		{denied, host{appArmor: true, root: true}, "CAP_SYS_ADMIN"},
		{clone(unix.EPERM), host{container: true, fileSystem: "overlayfs"}, "container forbids mounts"},
		{fmt.Errorf("%w: %w", errHiddenBinary, denied), host{container: true}, "cannot enter the directory of its program; move"},
		{invalid, host{container: true, fileSystem: "overlayfs"}, "is on overlayfs; give the agent a -state-dir"},
		{invalid, host{fileSystem: "NFS"}, "is on NFS"},
		{invalid, host{oldKernel: true}, "Linux 5.12"},
		{clone(unix.ENOSPC), host{offSetting: "a=1"}, "sysctl a=1"},
		{clone(unix.ENOSPC), host{}, "limit on namespaces has been reached; raise the sysctl"},
		{clone(unix.ENOSPC), host{root: true, offSetting: "a=1"}, "limit on namespaces"},
		{helper.ErrUnavailable, host{oldKernel: true}, "RunHelper"},
		{invalid, host{}, "mount overlay: invalid argument"},
	} {
		if got := explain(c.err, c.host).Error(); !strings.Contains(got, c.want) {
			t.Errorf("%v on %+v: %q; want %q", c.err, c.host, got, c.want)
		}
	}
}

func TestLimitOnNamespacesIsNotAFullDisk(t *testing.T) {
	if err := namespaceError(unix.ENOSPC); errors.Is(err, unix.ENOSPC) || strings.Contains(err.Error(), "no space") {
		t.Errorf("namespaceError(ENOSPC) = %v, want no mention of space", err)
	}
}
