//go:build integration

package scenarios

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	hostinfo "github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/tasks/runner/function"
)

// twoGPUs describes two GPUs of NVIDIA for the agents of a test, and returns the file of the first.
func twoGPUs(t *testing.T) (first string) {
	clearGPUVariables(t)
	imitateSMI(t, func() (string, error) { return "", exec.ErrNotFound })

	root := t.TempDir()
	for _, uuid := range []string{"bb", "aa"} {
		first = filepath.Join(root, "proc/driver/nvidia/gpus", uuid, "information")
		if err := errors.Join(os.MkdirAll(filepath.Dir(first), 0o700), os.WriteFile(first, []byte("GPU UUID: \t GPU-"+uuid+"\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(root, fstest.MapFS{"dev/nvidia-uvm": {}}); err != nil { // or agents would run nvidia-modprobe
		t.Fatal(err)
	}
	t.Cleanup(readGPUsFrom(root))
	return first
}

// clearGPUVariables removes the variables that select GPUs until the test ends.
func clearGPUVariables(t *testing.T) {
	for _, name := range facts.Selectors {
		t.Setenv(name, "") // restores the variable after the test
		os.Unsetenv(name)
	}
}

// holdGPU holds its resources for a minute, and returns its variables.
type holdGPU struct{}

func (holdGPU) FuncName() string { return "hold" }

func (holdGPU) Handler() function.Handler {
	return func(ctx context.Context, _ []byte, _ tasks.Encoding) ([]byte, error) {
		a := function.AttemptOf(ctx)
		select {
		case <-time.After(time.Minute):
		case <-ctx.Done():
		}
		return fmt.Appendf(nil, "%q", fmt.Sprint(a.Env)), nil
	}
}

func withHold(_ int, a *agent.Agent) { a.Handle(holdGPU{}) }

func holding(need string, target tasks.Target) tasks.Submission {
	s := agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "hold"}, target)
	s.Options.Need, s.Options.WaitWorkers = need, 0
	return s
}

// variablesOf submits tasks at once, and returns the variables that each had, sorted.
func variablesOf(t *testing.T, a *agent.Agent, subs ...tasks.Submission) (all []string) {
	t.Helper()
	var waits []func(context.Context) ([]tasks.Result, error)
	for _, s := range subs {
		run, err := a.Submit(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		waits = append(waits, run.Wait)
	}
	for _, wait := range waits {
		rs, err := wait(t.Context())
		if err != nil || rs[0].State != tasks.StateDone {
			t.Fatalf("Wait = %+v, %v", rs, err)
		}
		all = append(all, strings.Trim(string(rs[0].Value), `"`))
	}
	slices.Sort(all)
	return all
}

func resourcesOf(a *agent.Agent, name string) tasks.Resources {
	members := a.APIMembers()
	return members[slices.IndexFunc(members, func(m api.Member) bool { return m.Name == name })].Resources
}

const (
	firstGPU  = "map[CUDA_VISIBLE_DEVICES:GPU-aa SCAGENT_RESOURCE_GPU:0]"
	secondGPU = "map[CUDA_VISIBLE_DEVICES:GPU-bb SCAGENT_RESOURCE_GPU:1]"
)

func TestTwoTasksGetDifferentGPUs(t *testing.T) {
	twoGPUs(t)
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2, withHold, func(_ int, cfg *agent.Config) { cfg.Slots = 4 })
		c.WaitMembers(t)
		gpu, plain := holding("gpu=1", tasks.On("n2")), holding("", tasks.On("n2"))
		if got, want := variablesOf(t, c.Agent(1), gpu, gpu, plain), []string{firstGPU, secondGPU, "map[]"}; !slices.Equal(got, want) {
			t.Errorf("the tasks had %q, want %q", got, want)
		}
	})
}

func TestAgentStaysWithinInheritedGPUs(t *testing.T) {
	twoGPUs(t)
	t.Setenv(facts.CUDADevices, "1")

	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 1, withHold, func(_ int, cfg *agent.Config) { cfg.Resources = tasks.Resources{tasks.GPU: 2} })
		synctest.Wait() // until the master knows its own worker
		if got := resourcesOf(c.Agent(1), "n1"); got[tasks.GPU] != 2 {
			t.Errorf("n1 has %v, want two units of one card", got)
		}

		got := variablesOf(t, c.Agent(1), holding("gpu=2", tasks.Any()), holding("", tasks.Any()))
		want := []string{"map[CUDA_VISIBLE_DEVICES:1 SCAGENT_RESOURCE_GPU:0,1]", "map[CUDA_VISIBLE_DEVICES:1]"}
		if !slices.Equal(got, want) {
			t.Errorf("the tasks had %q, want %q", got, want)
		}
	})
}

func TestHidingLeavesGivenAMDGPUVisible(t *testing.T) {
	clearGPUVariables(t)

	root := t.TempDir()
	node := fstest.MapFS{"sys/class/kfd/kfd/topology/nodes/0/properties": {Data: []byte("simd_count 416\n")}}
	if err := os.CopyFS(root, node); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(readGPUsFrom(root))

	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 1, withHold, agentlab.WithPolicy(policy.Policy{HideGPUs: true}))
		synctest.Wait() // until the master knows its own worker

		got := variablesOf(t, c.Agent(1), holding("gpu=1", tasks.Any()))
		if want := "map[HIP_VISIBLE_DEVICES:0 ROCR_VISIBLE_DEVICES:0 SCAGENT_RESOURCE_GPU:0]"; got[0] != want {
			t.Errorf("the task had %s, want %s", got[0], want)
		}
	})
}

func TestFailedGPUIsAnnouncedAsGone(t *testing.T) {
	first := twoGPUs(t)
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2, withHold)
		c.WaitMembers(t)
		if err := os.Remove(first); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if got := resourcesOf(c.Agent(1), "n2"); got[tasks.GPU] != 1 {
			t.Errorf("n2 has %v, want one GPU", got)
		}
		gpu := holding("gpu=1", tasks.On("n2"))
		if got := variablesOf(t, c.Agent(1), gpu, gpu); !slices.Equal(got, []string{secondGPU, secondGPU}) {
			t.Errorf("the tasks had %q, want the second GPU in turn", got)
		}
	})
}

func TestConfigAndPolicyLimitResources(t *testing.T) {
	twoGPUs(t)
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2, withHold, agentlab.WithPolicy(policy.Policy{HideGPUs: true, SlotRequired: true}), func(i int, cfg *agent.Config) {
			if i == 1 {
				cfg.Resources = tasks.Resources{tasks.GPU: 0, tasks.Memory: 1e9, "matlab": 5}
			}
		})
		c.WaitMembers(t)
		if got, want := resourcesOf(c.Agent(2), "n1").Rounded(), "matlab=5,memory=1.0GB"; got != want {
			t.Errorf("n1 has %s, want %s", got, want)
		}
		want := []string{"map[CUDA_VISIBLE_DEVICES: HIP_VISIBLE_DEVICES: ROCR_VISIBLE_DEVICES:]", firstGPU}
		if got := variablesOf(t, c.Agent(1), holding("", tasks.On("n2")), holding("gpu=1", tasks.Any())); !slices.Equal(got, want) {
			t.Errorf("the tasks had %q, want %q", got, want)
		}
		beside := holding("", tasks.On("n2"))
		beside.Options.Slots = tasks.NoSlot
		if _, err := c.Agent(1).Submit(t.Context(), beside); !errors.Is(err, tasks.ErrNoMatch) || !strings.Contains(err.Error(), "forbids -slots 0") {
			t.Errorf("Submit without a slot = %v, want no match because of the policy", err)
		}
	})
}

func TestPatternsAndSharesSelectWorkers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 4, withHold)
		c.WaitMembers(t)
		for _, one := range []struct {
			target tasks.Target
			want   string
		}{
			{tasks.On("n[2-3,9]", "db*", "n2"), "n2 n3"},
			{tasks.Target{On: []string{"n*"}, Except: []string{"n[1-3]"}}, "n4"},
			{tasks.Target{Percent: 1, Prefer: `name == "n3"`}, "n3"},
			{tasks.Target{Percent: 50, Where: `name != "n1"`, Prefer: `name != "n2"`}, "n3 n4"},
			{tasks.On("db*"), ""},
		} {
			run, err := c.Agent(1).Submit(t.Context(), holding("", one.target))
			if one.want == "" && errors.Is(err, tasks.ErrNoMatch) {
				continue
			} else if err != nil {
				t.Fatal(err)
			}
			rs, err := run.Wait(t.Context())
			var names []string
			for _, r := range rs {
				names = append(names, r.Worker)
			}
			if got := strings.Join(names, " "); err != nil || got != one.want {
				t.Errorf("%+v ran on %q, %v, want %q", one.target, got, err, one.want)
			}
		}
	})
}

// readGPUsFrom makes agents that start afterwards look for GPUs below a directory.
func readGPUsFrom(dir string) (undo func()) {
	old := hostinfo.Root
	hostinfo.Root = dir
	return func() { hostinfo.Root = old }
}
