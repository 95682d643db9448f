//go:build integration

package scenarios

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	hostinfo "github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks"
)

// imitateSMI replaces nvidia-smi until the test ends, and returns the number of its runs.
func imitateSMI(t *testing.T, run func() (string, error)) *atomic.Int32 {
	runs := &atomic.Int32{}
	old := hostinfo.NvidiaSMI
	hostinfo.NvidiaSMI = func(context.Context, ...string) ([]byte, error) {
		runs.Add(1)
		output, err := run()
		return []byte(output), err
	}
	t.Cleanup(func() { hostinfo.NvidiaSMI = old })
	return runs
}

// firstCardIsFull is the output of nvidia-smi for twoGPUs.
func firstCardIsFull() (string, error) {
	return "GPU-aa, 24564, 24000, [N/A], NVIDIA GeForce RTX 4090\nGPU-bb, 23034, 1, [N/A], NVIDIA L4\n", nil
}

func TestQueryFindsCardsAndTaskGetsTheEmptiest(t *testing.T) {
	twoGPUs(t)
	imitateSMI(t, firstCardIsFull)

	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 1, withHold)
		synctest.Wait()

		gpu := holding("gpu=1", tasks.Target{Where: `facts.gpu_memory >= 24e9 and facts.gpu_model == "NVIDIA L4"`})
		if got := variablesOf(t, c.Agent(1), gpu); got[0] != secondGPU {
			t.Errorf("the task had %s, want the empty card", got[0])
		}
	})
}

func TestOnlyCardIsReadOnce(t *testing.T) {
	twoGPUs(t)
	t.Setenv(facts.CUDADevices, "GPU-aa")
	runs := imitateSMI(t, firstCardIsFull)

	synctest.Test(t, func(t *testing.T) {
		agenttest.New(t, 1)
		time.Sleep(time.Minute)
		if n := runs.Load(); n != 1 {
			t.Errorf("nvidia-smi ran %d times, want once, so that the card can fall asleep", n)
		}
	})
}

func TestStuckNvidiaSMIDelaysNothing(t *testing.T) {
	twoGPUs(t)
	synctest.Test(t, func(t *testing.T) {
		unstick := make(chan struct{})
		t.Cleanup(func() { close(unstick) }) // after the agent has stopped
		runs := imitateSMI(t, func() (string, error) {
			<-unstick
			return "", errors.New("signal: killed")
		})

		began := time.Now()
		c := agenttest.New(t, 1, withHold)
		synctest.Wait()
		got := variablesOf(t, c.Agent(1), holding("gpu=1", tasks.Any()))
		if took := time.Since(began); got[0] != firstGPU || took > time.Minute+5*time.Second {
			t.Errorf("a task of one minute had %s and ended after %v, want the first card at once", got[0], took)
		}

		time.Sleep(20 * time.Minute)
		if n := runs.Load(); n != 1 {
			t.Errorf("nvidia-smi was started %d times, want once", n)
		}
	})
}

func TestPoolSeesWhoHasWhichCard(t *testing.T) {
	twoGPUs(t)
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2, withHold, func(_ int, cfg *agent.Config) { cfg.Resources = tasks.Resources{tasks.GPU: 4} })
		c.WaitMembers(t)

		wantBusy := func(want int) {
			t.Helper()
			members := c.Agent(1).APIMembers()
			got := members[slices.IndexFunc(members, func(m api.Member) bool { return m.Name == "n2" })].BusyGPUs
			if got == nil || *got != want {
				t.Errorf("n1 sees %+v, want %d busy GPUs on n2", members, want)
			}
		}

		// The task takes no slot, so only the number of GPUs changes.
		s := holding("gpu=3", tasks.On("n2"))
		s.Options.Slots = tasks.NoSlot
		if _, err := c.Agent(1).Submit(t.Context(), s); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		wantBusy(3)

		here, err := c.Agent(2).TasksHere(t.Context())
		if err != nil || len(here) != 1 || !slices.Equal(strings.Split(here[0].GPUs, ","), []string{"0", "1"}) {
			t.Errorf("TasksHere = %+v, %v, want one task with cards 0 and 1", here, err)
		}

		time.Sleep(time.Minute)
		wantBusy(0)
	})
}

func TestWaitingTaskNamesWhoHasTheGPU(t *testing.T) {
	twoGPUs(t)
	for _, c := range []struct {
		name string
		own  []string // the needs of the waiting owner's tasks; the last one waits
		want string
	}{
		{"at the worker", []string{"gpu=2"}, `it is next on worker "n2", which is short of gpu: 1 of 2 in use by ann`},
		{"at the master", []string{"gpu=1", "gpu=2"}, "waits for gpu: 2 of 2 in use on n2 by ann (1), cay (1)"},
		{"for slots", []string{"", "", "gpu=1"}, `it is next on worker "n2", where all slots are busy (cay uses 2, ann uses 1, bob uses 1)`},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pool := agenttest.New(t, 4, withHold, func(_ int, cfg *agent.Config) { cfg.Slots = 4 })
				pool.WaitMembers(t)

				submit := func(from int, owner, need string) func() []tasks.Result {
					s := holding(need, tasks.On("n2"))
					s.Options.Owner = owner
					run, err := pool.Agent(from).Submit(t.Context(), s)
					if err != nil {
						t.Fatal(err)
					}
					time.Sleep(3 * time.Second)
					return run.Tasks
				}

				submit(3, "ann", "gpu=1")
				submit(4, "bob", "")
				var last func() []tasks.Result
				for _, need := range c.own {
					last = submit(1, "cay", need)
				}

				if got := last()[0].Waits; !strings.HasSuffix(got, c.want) {
					t.Errorf("the task waits with %q, want %q", got, c.want)
				}
			})
		})
	}
}
