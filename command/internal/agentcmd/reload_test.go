package agentcmd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func (a *fakeAgent) SetJoin(addrs []string) error {
	a.call(fmt.Sprintf("join %v", addrs))
	return nil
}

func (a *fakeAgent) SetSlots(n int) error {
	a.call(fmt.Sprintf("slots %d", n))
	return nil
}

func (a *fakeAgent) SetHooks(hooks []hook.Hook, timeout time.Duration) error {
	a.call(fmt.Sprintf("%d hooks %v", len(hooks), timeout))
	return nil
}

func (a *fakeAgent) SetRetain(age time.Duration, tasks int, bytes int64) error {
	a.call(fmt.Sprintf("retain %v %d %d", age, tasks, bytes))
	return nil
}

// reloads starts an agent with -data a=1, reloads it with each of args, one second apart, and stops it.
func reloads(t *testing.T, a *fakeAgent, args ...string) (calls, said string) {
	t.Helper()
	times := 0
	reload := func() (*Options, error) {
		times++
		return ParseAgent(strings.Fields(args[times-1]), cmdtest.Getenv())
	}
	return serveIn(t, a, reload, func(signals chan<- os.Signal) {
		for range args {
			time.Sleep(time.Second)
			signals <- syscall.SIGHUP
		}
		time.Sleep(time.Second)
		signals <- syscall.SIGTERM
	})
}

func TestReloadAppliesChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls, said := reloads(t, newFakeAgent(),
			"-data a=1",
			"-data a=2 -join 127.0.0.1:9 -slots 3 -on-event a=b -retain-tasks 7 -drain-timeout 5s",
			"-data a=2 -join 127.0.0.1:9 -slots 3 -on-event a=b -retain-tasks 7 -drain-timeout 5s -log-level ERR",
			"-log-level INFO")
		want := `join [127.0.0.1:9]@2s, data {"a":2}@2s, slots 3@2s, 1 hooks 30s@2s, retain 24h0m0s 7 0@2s, join []@4s, data @4s, slots `
		if !strings.HasPrefix(calls, want) || !strings.HasSuffix(calls, ", drain@5s, leave@5s, close@5s") {
			t.Errorf("calls %s\nwant %s…", calls, want)
		}
		for _, line := range []string{"changed=nothing\n", "changed=join,data,slots,on-event,retain-tasks,drain-timeout\n", "changed=join,data,slots,on-event,retain-tasks,log-level,drain-timeout\n"} {
			if !strings.Contains(said, line) {
				t.Errorf("said %s; want a line that ends with %s", said, line)
			}
		}
		if strings.Count(said, "[INFO]") != 3 || strings.Contains(said, "restart") {
			t.Errorf("said %s; want INFO three times, as there is none at ERR, and nothing that needs a restart", said)
		}
	})
}

func TestConfigTopicListsReloadableKeys(t *testing.T) {
	var keys []string
	for _, t := range tunables {
		keys = append(keys, t.keys...)
	}
	slices.Sort(keys)

	text, err := os.ReadFile("../../topics/config.txt")
	if err != nil {
		t.Fatal(err)
	}
	if want := "\n  " + strings.Join(keys, ", ") + "\n"; !strings.Contains(string(text), want) {
		t.Errorf("the topic config lacks the line%s", want)
	}
}

func TestReloadReportsKeysThatNeedRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		policy := cmdtest.WriteFile(t, "policy.json", `{"kinds": ["command"]}`)
		_, said := reloads(t, newFakeAgent(), "-data a=1 -name x -bind 127.0.0.1:7", "-data a=1 -name x", "-data a=1", "-data a=1 -policy "+policy)
		for _, keys := range []string{"keys=bind,name\n", "keys=name\n", "keys=policy\n"} {
			if !strings.Contains(said, keys) {
				t.Errorf("said %s; want %s", said, keys)
			}
		}
		if n := strings.Count(said, "after a restart"); n != 3 {
			t.Errorf("said %d times that a restart is needed, want 3: what was taken back needs none\n%s", n, said)
		}
	})
}

func TestReloadWithInvalidConfigurationChangesNothing(t *testing.T) {
	for name, c := range map[string]struct{ content, want string }{
		"value":        {`{"data": {"a": 2}, "slots": "x"}`, `c.json:1: slots: invalid value \"x\": expected a whole number`},
		"configured":   {"{\"data\": {\"a\": 2},\n\"profile\": \"moon\"}", `c.json:2: profile: invalid value \"moon\": expected one of lan, wan, local`},
		"no such user": {`{"data": {"a": 2}, "run-as": "no-such-user"}`, "doesn't exist on this host"},
	} {
		synctest.Test(t, func(t *testing.T) {
			calls, said := reloads(t, newFakeAgent(), "-config "+cmdtest.WriteFile(t, "c.json", c.content))
			if calls != "drain@2s, leave@2s, close@2s" || strings.Count(said, "[ERR]") != 1 || !strings.Contains(said, c.want) {
				t.Errorf("%s: calls %s, said %s; want no change and one error with %s", name, calls, said, c.want)
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		a := newFakeAgent()
		a.fail = errors.New("too large")
		calls, said := reloads(t, a, "-data a=2 -slots 3 -join 127.0.0.1:9")
		if want := `join [127.0.0.1:9]@1s, data {"a":2}@1s, join []@1s, drain@2s, leave@2s, close@2s`; calls != want || !strings.Contains(said, `err="too large"`) {
			t.Errorf("calls %s, said %s; want %s: what was applied before the error is taken back", calls, said, want)
		}
	})
}
