//go:build integration

package scenarios

import (
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestMapHaltPercentage(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	for args, want := range map[string]string{
		"-halt soon,fail=50% exit":  "tasks failed",
		"-halt now,done=50% exit":   "2 tasks ended",
		"-halt now,success=1 exit":  "1 task succeeded",
		"-halt soon,fail=100% exit": "",
	} {
		con := cmdtest.NewConsole("1\n1\n0\n1\n")
		status := command.Run(&con.Env, append([]string{"map", "-addr", addr, "-j1"}, strings.Fields(args)...))
		_, why, halted := strings.Cut(con.Err.String(), "scagent: halted after ")
		why, _, _ = strings.Cut(why, "\n")
		if halted != (want != "") || !strings.HasSuffix(why, want) || (status == 0) != (want == "1 task succeeded") {
			t.Errorf("map %s = %d, %q; want a halt after %s", args, status, con.Err.String(), want)
		}
	}
}

func TestMasterHaltsFollowedMap(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.run(1, "map -pause 1s -retry 1 -halt soon,fail=1 fail ::: a b c") // all inputs arrive before the retry
		if n := strings.Count(u.stderr, "halted after"); n != 1 || strings.Contains(u.stderr, "cancelled") {
			t.Errorf("map says %q, want one line about the halt", u.stderr)
		}

		id := u.backend.Runs(1)[0].Run
		u.run(1, "wait %s", id)
		u.wantMessage("halted after 1 of 1 tasks failed")

		u.run(3, "retry -wait %s", id) // without the halt
	})
}

func TestHaltCountsInputsThatCannotBeSent(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		if err := os.WriteFile("a", nil, 0o600); err != nil {
			t.Fatal(err)
		}

		out := u.run(2, "map -j 1 -halt soon,fail=2 -in {} fail ::: gone a a a")
		u.wantMessage("halted after 2 of 2 tasks failed")
		if n := strings.Count(out, "a="); n != 1 {
			t.Errorf("%d tasks have run, want 1", n)
		}

		u.wantText("output after the halt", u.run(1, "map -halt now,fail=1 -in {} good ::: gone a a"), "")

		// Inputs behind the halt do not count.
		u.run(1, "map -j 1 -halt soon,fail=1 fail ::: a a a a")
		u.wantMessage("halted after 1 of 1 tasks failed")
		u.run(1, "map -j 1 -halt soon,fail=1 -in {} fail ::: a gone gone")
		u.wantMessage("halted after 1 of 1 tasks failed")
	})
}
