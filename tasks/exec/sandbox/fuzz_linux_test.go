package sandbox

import (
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
