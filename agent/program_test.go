//go:build integration

package agent_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// programHost is a host on which copies of programs start and stop. Each has its own address, so that it can be killed alone.
type programHost struct {
	t       *testing.T
	net     *memnet.Network
	env     *home.Env
	started int

	mu   sync.Mutex
	runs map[string][]tasks.ID // by service and argument
	log  strings.Builder
}

func newProgramHost(t *testing.T) *programHost {
	h := &programHost{t: t, net: memnet.New(), env: home.OSEnv(), runs: map[string][]tasks.ID{}}
	h.env.Root = suite.DirForSockets(t)
	if err := os.Mkdir(filepath.Join(h.env.Root, "tmp"), 0o700); err != nil {
		t.Fatal(err)
	}

	h.env.NoSockets = true
	h.env.Getenv = func(name string) string {
		return map[string]string{"HOME": h.env.Root, "LOCALAPPDATA": h.env.Root}[name]
	}

	t.Cleanup(func() {
		time.Sleep(time.Minute) // memberlist ends its last probes after Close
		if t.Failed() {
			t.Log(h.log.String())
		}
	})
	return h
}

func (h *programHost) Write(line []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return fmt.Fprintf(&h.log, "%s %s", time.Now().Format("15:04:05.000"), line)
}

func (h *programHost) logged(text string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Contains(h.log.String(), text)
}

// runsOf returns the tasks that have run for an argument, each once.
func (h *programHost) runsOf(service, argument string) []tasks.ID {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Compact(slices.Clone(h.runs[service+" "+argument]))
}

// hostWithHome gives agents their home.Env.
type hostWithHome struct {
	*memnet.Host
	env *home.Env
}

func (h hostWithHome) HomeEnv() *home.Env { return h.env }

// programCopy is a running copy of a program, which has one function.
type programCopy struct {
	*agent.Agent
	program string
	remind  tasks.Func[string, int]
	network *memnet.Host
}

func (h *programHost) config(program string) agent.Config {
	h.started++
	addr := fmt.Sprintf("10.0.0.%d", h.started)

	cfg := agent.EmbeddedConfig()
	cfg.Program = program
	cfg.Multicast = false
	cfg.Bind = addr + ":44201"
	cfg.Network = hostWithHome{h.net.Host(addr), h.env}
	cfg.Logger = log.New(h, fmt.Sprintf("%s-%d ", program, h.started), 0)
	return cfg
}

// deployment describes the start of an agent. Zero fields have their defaults.
type deployment struct {
	program   string // default: shop; home.Command is a plain agent
	service   string // under which its runs and its log are recorded; default: the program
	function  string // default: PROGRAM.remind
	name      string
	secret    string // see secretFile
	configure func(*agent.Config)
}

func (h *programHost) start(program string) *programCopy {
	h.t.Helper()
	return h.deploy(deployment{program: program})
}

func (h *programHost) deploy(d deployment) *programCopy {
	h.t.Helper()
	program := cmp.Or(d.program, "shop")
	service := cmp.Or(d.service, program)

	cfg := h.config(service)
	cfg.Program = program
	if program == home.Command {
		cfg.Program = ""
		d.function = "plain.remind"
	}
	cfg.Name = d.name
	cfg.SecretFile = h.secretFile(d.secret)
	if d.configure != nil {
		d.configure(&cfg)
	}

	c := &programCopy{program: program, network: cfg.Network.(hostWithHome).Host}
	c.remind = tasks.NewFunc(cmp.Or(d.function, program+".remind"), func(ctx context.Context, argument string) (int, error) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.runs[service+" "+argument] = append(h.runs[service+" "+argument], tasks.FromContext(ctx).Task)
		fmt.Fprintln(&h.log, time.Now().Format(time.TimeOnly), "test: has run", argument)
		return len(argument), nil
	})

	var err error
	if c.Agent, err = agent.New(cfg); err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { c.Close() })

	if err := errors.Join(c.Handle(c.remind), c.Start(h.t.Context())); err != nil {
		h.t.Fatal(err)
	}
	return c
}

func (c *programCopy) enqueue(t *testing.T, argument, key string, delay time.Duration) tasks.Job[int] {
	t.Helper()
	job, err := c.remind.Enqueue(t.Context(), c.Agent, argument, tasks.JobOptions{Key: key, At: time.Now().Add(delay)})
	if err != nil {
		t.Fatal(err)
	}
	return job
}

func (c *programCopy) stop(t *testing.T) {
	t.Helper()
	if err := c.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func (c *programCopy) kill() {
	c.network.Kill()
	c.Close()
}

// stateDirs returns the numbered state directories.
func (h *programHost) stateDirs() (dirs []string) {
	filepath.WalkDir(h.env.Root, func(path string, _ os.DirEntry, _ error) error {
		if filepath.Base(path) == "owner.json" {
			dirs = append(dirs, filepath.Dir(path))
		}
		return nil
	})
	return dirs
}

// makeLegacy makes the state directories look like those of release 7.
func (h *programHost) makeLegacy() {
	for _, dir := range h.stateDirs() {
		h.makeOld(dir, 7)
	}
}

// makeOld makes a state directory look like one of release 7 or 8.
func (h *programHost) makeOld(dir string, release int) {
	owner, _ := home.ReadOwner(dir)
	if release == 7 {
		owner.Program = ""
		os.Remove(filepath.Join(dir, "keys.json"))
		os.Remove(filepath.Join(dir, "contact.json"))
	}
	h.must(home.WriteOwner(dir, owner))
}

func TestNextVersionRunsTheJobsOfTheOneThatItOverlaps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		old := h.start("shop")
		job := old.enqueue(t, "ann", "", time.Minute)

		next := h.start("shop")
		old.stop(t)

		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if n, err := next.remind.Job(next.Agent, job.ID).Wait(ctx); n != 3 || err != nil {
			t.Errorf("Wait = %d, %v; want 3", n, err)
		}
		if h.logged("until this program restarts") {
			t.Error("Stop has warned although a copy was running")
		}
	})
}

func TestWaitRightAfterStartOutlastsSlowTakeover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		first, second := h.start("shop"), h.start("shop")
		job := second.enqueue(t, "ann", "", time.Minute)
		dir := home.ProgramDir{Path: second.Info().StateDir}
		first.stop(t)
		second.stop(t)

		// While this lock is held, no copy can take over the directory.
		release, err := dir.Care()
		h.must(err)
		next := h.start("shop")
		time.AfterFunc(3*time.Second, release)

		if n, err := next.remind.Job(next.Agent, job.ID).Wait(t.Context()); n != 3 || err != nil {
			t.Errorf("Wait = %d, %v; want 3", n, err)
		}
	})
}

func TestReplicaFindsKeysWhileCopyTakesThemOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		old := h.start("shop")
		job := old.enqueue(t, "ann", "remind/ann", 0)
		next := h.start("shop")

		elsewhere := h.deploy(deployment{name: "other", configure: func(cfg *agent.Config) {
			cfg.StateDir = t.TempDir()
			cfg.Join = []string{next.Self().AddrPort.String()}
		}})
		time.Sleep(10*time.Second + 100*time.Millisecond)

		old.stop(t)
		if again := elsewhere.enqueue(t, "ann", "remind/ann", 0); again.ID != job.ID {
			t.Errorf("the replica got the job %v, want %v", again.ID, job.ID)
		}
	})
}

func TestStopWarnsOfJobsThatNothingWillRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		h.start("mail")

		shop := h.start("shop")
		shop.enqueue(t, "ann", "", time.Hour)
		shop.stop(t)

		if !h.logged("1 job will wait in ") {
			t.Error("Stop has not warned")
		}
	})
}

func TestProgramsKeepTheirIdentitiesInAnyOrderOfStarts(t *testing.T) {
	t.Parallel()
	for _, isOfRelease7 := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			h := newProgramHost(t)
			ids := map[string]string{}
			for _, c := range []*programCopy{h.start("shop"), h.start("mail")} {
				ids[c.program] = c.Self().ID
				c.enqueue(t, "ann", "welcome", time.Hour)
				c.stop(t)
			}
			if isOfRelease7 {
				h.makeLegacy()
			}

			for _, c := range []*programCopy{h.start("mail"), h.start("shop")} {
				if c.Self().ID != ids[c.program] || !c.enqueue(t, "ann", "welcome", 0).Duplicate {
					t.Errorf("%s has lost its identity or its key; release 7: %v", c.program, isOfRelease7)
				}
			}
		})
	}
}

func TestJobsThatRelease7HasStrandedRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		first, second := h.start("shop"), h.start("shop")
		first.enqueue(t, "ann", "", time.Minute)
		second.enqueue(t, "bob", "", time.Minute)
		first.kill()
		second.kill()
		h.makeLegacy()

		h.start("shop")
		time.Sleep(2 * time.Minute)
		if ann, bob := h.runsOf("shop", "ann"), h.runsOf("shop", "bob"); len(ann) != 1 || len(bob) != 1 {
			t.Errorf("the jobs have run %d and %d times", len(ann), len(bob))
		}
	})
}

func TestCopiesShareOneSchedule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		deploy := func() *programCopy {
			c := h.start("shop")
			if _, err := agent.Every(t.Context(), c.Agent, "report", "1m", c.remind, "report", tasks.JobOptions{}); err != nil {
				t.Fatal(err)
			}
			return c
		}

		running := deploy()
		for range 4 {
			time.Sleep(20 * time.Second)
			next := deploy()
			time.Sleep(47 * time.Second)
			running.stop(t)
			running = next
		}

		if n := len(h.runsOf("shop", "report")); n != 4 {
			t.Errorf("the schedule has run %d times in 268 s, want 4", n)
		}
		if dirs := h.stateDirs(); len(dirs) != 2 {
			t.Errorf("two copies at once have the directories %v", dirs)
		}
	})
}

func TestErrorsOfProgramNameFieldsOfConfig(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		cfg := h.config("shop")
		cfg.Roles = []membership.Role{membership.RoleWorker}

		a, _ := agent.New(cfg)
		defer a.Close()
		if err := a.Start(t.Context()); err != nil {
			t.Fatal(err)
		}

		_, err := agentlab.Add.Enqueue(t.Context(), a, agentlab.Pair{}, tasks.JobOptions{})
		if !errors.Is(err, agent.ErrNotMaster) || !strings.Contains(err.Error(), "Config.Roles") {
			t.Errorf("Enqueue = %v, want ErrNotMaster with Config.Roles", err)
		}

		// The home directory is a file, which stops root too.
		h = newProgramHost(t)
		for _, name := range []string{"var", ".local"} {
			os.WriteFile(filepath.Join(h.env.Root, name), nil, 0o600)
		}

		homeless, _ := agent.New(h.config("shop"))
		if err := homeless.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "Config.StateDir") {
			t.Errorf("Start = %v, want an error with Config.StateDir", err)
		}
	})
}

func TestCopiesListEachOthersJobs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		old, next := h.start("shop"), h.start("shop")
		old.enqueue(t, "ann", "welcome", time.Hour)
		next.enqueue(t, "bob", "", time.Hour)

		for _, change := range []func(){func() {}, old.kill} {
			change()
			time.Sleep(15 * time.Second)

			if jobs, err := next.Jobs().List(t.Context(), agent.JobFilter{}); len(jobs) != 2 || err != nil {
				t.Errorf("List returns %d jobs, %v; want 2", len(jobs), err)
			}
		}
	})
}

func TestReplicaFindsJobsOfCopiesOnAnotherHost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		old, next := h.deploy(deployment{secret: "pool"}), h.deploy(deployment{secret: "pool"})
		old.enqueue(t, "ann", "welcome", time.Hour)

		other := newProgramHost(t)
		other.net = h.net
		other.started = 100
		replica := other.deploy(deployment{configure: func(cfg *agent.Config) {
			cfg.SecretFile = h.secretFile("pool")
			cfg.Join = []string{"10.0.0.2:44201"}
		}})

		for _, change := range []func(){func() {}, old.kill} {
			change()
			time.Sleep(time.Minute)

			for _, asker := range []*programCopy{next, replica} {
				jobs, err := asker.Jobs().List(t.Context(), agent.JobFilter{Key: "welcome"})
				if len(jobs) != 1 || err != nil {
					t.Fatalf("List returns %d jobs, %v; want 1", len(jobs), err)
				}
				if got, err := asker.remind.Argument(t.Context(), asker.Agent, jobs[0].Run); got != "ann" || err != nil {
					t.Errorf("Argument = %q, %v; want ann", got, err)
				}
			}
		}
	})
}

func TestCopiesThatStopTogetherWarn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		copies := []*programCopy{h.start("shop"), h.start("shop")}
		copies[0].enqueue(t, "ann", "", time.Hour)

		var stops sync.WaitGroup
		for _, c := range copies {
			stops.Go(func() { c.Stop(t.Context()) })
		}
		stops.Wait()

		if !h.logged("1 job will wait in ") {
			t.Error("no copy has warned")
		}
	})
}

func TestStopDoesNotWarnOfCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		c := h.start("shop")

		go tasks.NewFunc[int, int]("absent", nil).Call(t.Context(), c.Agent, tasks.Any(), 0)
		go c.remind.With(tasks.CallOptions{Need: "absent=1"}).Call(t.Context(), c.Agent, tasks.Any(), "")
		time.Sleep(time.Second)
		c.stop(t)

		if h.logged("until this program restarts") {
			t.Error("Stop has warned")
		}
	})
}
