package process_test

import (
	"os"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) {
	helpers := map[string]func() int{process.LimitedName: process.LimitedMain}
	helper.Serve(helpers)
	helper.Offer(helpers)
	os.Exit(suite.Run(m))
}

// withoutCapability runs f on a thread that lacks a capability.
func withoutCapability(t *testing.T, capability uint, f func()) {
	t.Helper()
	suite.Requires(t, suite.OtherUsers)
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // without an unlock, so that the thread ends with the goroutine
		head := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
		var sets [2]unix.CapUserData
		err := unix.Capget(&head, &sets[0])
		if err == nil {
			sets[0].Effective &^= 1 << capability
			err = unix.Capset(&head, &sets[0])
		}
		if err == nil {
			f()
		}
		done <- err
	}()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// In a container the agent may be root without CAP_SYS_RESOURCE.
func TestLimitsOfAnotherUserWithoutCapability(t *testing.T) {
	withoutCapability(t, unix.CAP_SYS_RESOURCE, func() {
		s, out := bounded(t, all, `id -u; cat /proc/self/limits; echo "$A" "$1"`, "x y")
		s.Dir, s.User, s.Env = "/", nobody, append(s.Env, "A=b c")
		ex, err := process.Run(t.Context(), s)
		if err != nil || ex.Status != 0 {
			t.Errorf("Run = %+v, %v", ex, err)
			return
		}
		text := out.String()
		if !strings.HasPrefix(text, "65534\n") || !strings.HasSuffix(text, "\nb c x y\n") || limitLine(text, "open files") != "50 50 files" ||
			limitLine(text, "data size") != "67108864 67108864 bytes" || limitLine(text, "core file size") != "0 0 bytes" {
			t.Errorf("the program printed\n%s", text)
		}
		s, _ = bounded(t, all, "")
		s.Dir, s.User, s.Argv = "/", nobody, []string{"/nonexistent/program"}
		if _, err := process.Run(t.Context(), s); err == nil || err.(*process.Error).Code != tasks.NotFound {
			t.Errorf("a program that does not exist: %v", err)
		}
	})
}
