package sandbox

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/test/harness/suite"
)

// inOwnMounts calls do on a thread with a mount namespace of its own.
func inOwnMounts(do func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine

		err := unix.Unshare(unix.CLONE_NEWNS)
		if err == nil {
			err = mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, "")
		}
		if err == nil {
			err = do()
		}
		done <- err
	}()
	return <-done
}

func TestIncludedSSHSettingsBelongToUser(t *testing.T) {
	suite.Requires(t, suite.Mounts, suite.Owners)

	const stranger = 65534
	dir := t.TempDir()
	texts := map[string]string{
		"ssh_config": "Host *\n  include *.conf\n",
		"site.conf":  "Include=\"" + dir + "/link\" site.conf\n",
		"policy":     "Port 2\n",
		"unrelated":  "",
	}
	for name, text := range texts {
		path := dir + "/" + name
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o644), os.Chown(path, stranger, stranger)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("policy", dir+"/link"); err != nil {
		t.Fatal(err)
	}

	ofHost := sshSettings
	sshSettings = []string{dir + "/ssh_config"}
	defer func() { sshSettings = ofHost }()

	err := inOwnMounts(func() error {
		if err := adoptSSHSettings(); err != nil {
			return err
		}

		for name, want := range map[string]uint32{"site.conf": 0, "policy": 0, "unrelated": stranger} {
			var st syscall.Stat_t
			text, err := os.ReadFile(dir + "/" + name)
			err = errors.Join(err, syscall.Stat(dir+"/"+name, &st))
			if err != nil || st.Uid != want || string(text) != texts[name] {
				return fmt.Errorf("%s has %q of user %d (%v), want its own text and user %d", name, text, st.Uid, err, want)
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
