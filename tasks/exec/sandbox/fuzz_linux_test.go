package sandbox

import (
	"fmt"
	"strings"
	"testing"
)

// FuzzAccounts checks that the task's entry is found in any passwd file of an image.
func FuzzAccounts(f *testing.F) {
	f.Add("root:x:0:0::/root:/bin/sh\ntask:x:5:5\nother:x:1000:1\nshort")

	f.Fuzz(func(t *testing.T, passwd string) {
		const line = "task:x:1000:1000::/home:/bin/sh\n"
		want := findAccount(line, "task")
		if got := findAccount(withFirstLine(passwd, line), "1000"); got != want {
			t.Errorf("findAccount = %q, want %q", got, want)
		}

		added := withEntry(passwd, "task", 1000, "1000::/home:/bin/sh")
		if !strings.HasSuffix("\n"+added, "\n"+line) || findAccount(added, "1000") == (account{}) {
			t.Errorf("%q lacks the entry", added)
		}
		if again := withEntry(added, "task", 1000, "1000::/home:/bin/sh"); again != added {
			t.Errorf("the same entry changes %q to %q", added, again)
		}
	})
}

// FuzzPidIn checks that only the line Pid counts, and that the id is never negative. A signal to -1 would reach all processes.
func FuzzPidIn(f *testing.F) {
	f.Add("pos:\t0\nflags:\t02000002", 4194304)
	f.Add("pos:\t0\nPPid:\t7", -1)
	f.Add("pos:\t0\nPid:\t-1", 0)

	f.Fuzz(func(t *testing.T, other string, pid int) {
		if got := pidIn(other); got < 0 {
			t.Errorf("pidIn(%q) = %d, want at least 0", other, got)
		}
		if strings.Contains(other, "\nPid:") {
			return
		}

		info := fmt.Sprintf("%s\nPid:\t%d\nNSpid:\t2\n%s", other, pid, other)
		want := max(pid, 0)
		if got := pidIn(info); got != want {
			t.Errorf("pidIn(%q) = %d, want %d", info, got, want)
		}
	})
}
