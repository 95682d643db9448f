//go:build integration && unix

package agent_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// stepPause is longer than the timers that a restore sets for its next step.
const stepPause = 3 * time.Second

func TestStoredJobsSurviveSlowStart(t *testing.T) {
	t.Parallel()

	t.Run("of their agent", func(t *testing.T) {
		withSlowStarts(t, 2, func(s *slowStarts) {
			s.storeJobs()
			s.Kill(1)
			s.Restart(s.T, 1)
		})
	})

	t.Run("of the next leader", func(t *testing.T) {
		suite.Thorough(t)
		withSlowStarts(t, 5, func(s *slowStarts) {
			leader := s.Leader(s.Keep("n3", "n4", "n5"))
			s.storeJobs()
			s.SwitchOff(leader)
		})
	})
}

// slowStarts is a pool whose tasks run on n2 until the end of the test.
type slowStarts struct {
	*agentlab.KeptPool
	isSlow atomic.Bool
	finish chan struct{} // ends the programs

	running map[string]tasks.ID // by name: jobs that must succeed
	waiting map[string]tasks.ID // jobs that must still wait
}

func withSlowStarts(t *testing.T, agents int, disturb func(*slowStarts)) {
	s := &slowStarts{running: map[string]tasks.ID{}, waiting: map[string]tasks.ID{}}
	hosts := func(_ int, cfg *agent.Config) {
		cfg.Network = slowHost{cfg.Network, s}
		cfg.Slots = 64
		cfg.Resources = map[string]int64{"licence": 1}
	}

	agentlab.InKeptPool(t, agents, func(_ *testing.T, p *agentlab.KeptPool) {
		s.KeptPool = p
		s.finish = make(chan struct{})

		disturb(s)
		time.Sleep(2 * time.Minute)
		close(s.finish)
		time.Sleep(time.Minute)

		s.checkJobs()
	}, hosts, agenttest.KeepState(t))
}

// slowHost is the network of an agent, and runs its programs.
type slowHost struct {
	port.Network
	s *slowStarts
}

func (h slowHost) AfterStep() {
	if h.s.isSlow.Load() {
		time.Sleep(stepPause)
	}
}

// RunProgram makes the file made. The program long then waits for the end of the test.
func (h slowHost) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	program := a.Task.Argv[0]

	err := os.WriteFile(filepath.Join(spec.Dir, "made"), make([]byte, 2*tasks.MaxInlineBytes), 0o644)
	if err != nil || program == "fail" {
		return tasks.Outcome{Code: tasks.Exit, Exit: 1, Text: fmt.Sprint(err)}
	}
	if program == "short" {
		return tasks.Outcome{}
	}

	select {
	case <-h.s.finish:
		return tasks.Outcome{}
	case <-ctx.Done():
		return tasks.Outcome{Code: tasks.Cancelled}
	}
}

// jobChanges has, by name, what distinguishes jobs from a plain one.
type jobChanges map[string]func(*agent.JobSpec)

func (s *slowStarts) storeJobs() {
	withTemp := func(j *agent.JobSpec) { j.Task.OutputsTemp = []string{"made"} }
	ended := s.submit(specWith("short", withTemp))
	open := s.submit(specWith("long", withTemp))

	foreign, err := s.Agent(2).Jobs().Submit(s.T.Context(), specWith("long", withTemp, func(j *agent.JobSpec) { j.KeepHere = true }))
	s.must(err)

	s.submitEach(s.running, jobChanges{
		"files of an ended job":   takingFilesOf(ended),
		"files of an open job":    takingFilesOf(open),
		"files of another master": takingFilesOf(foreign.Run),
		"temporary files":         withTemp,

		"outputs": func(j *agent.JobSpec) { j.Task.Outputs = []string{"made"} },
		"checkpoint": func(j *agent.JobSpec) {
			j.Task.Checkpoint = &tasks.Checkpoint{Paths: []string{"made"}, Every: 10 * time.Second}
		},
		"slot":        func(j *agent.JobSpec) { j.Task.UsesSlot = true },
		"secret":      func(j *agent.JobSpec) { j.Task.SecretEnv = map[string]string{"TOKEN": "not for logs"} },
		"time":        func(j *agent.JobSpec) { j.Options.Start = &tasks.Start{At: time.Now().Add(time.Minute)} },
		"pace":        func(j *agent.JobSpec) { j.Options.Pace = &tasks.Pace{Limit: 1, Pause: time.Second} },
		"resources":   func(j *agent.JobSpec) { j.Options.Need = "licence=1" },
		"no slot":     func(j *agent.JobSpec) { j.Options.Slots = tasks.NoSlot },
		"keep failed": func(j *agent.JobSpec) { j.Options.KeepFailed = time.Hour },
		"limits":      func(j *agent.JobSpec) { j.Options.Limits = "api=1" },
		"hedge":       func(j *agent.JobSpec) { j.Options.Hedge = true },
		"reuse":       func(j *agent.JobSpec) { j.Options.Reuse = true },
		"renew":       func(j *agent.JobSpec) { j.Options.Reuse, j.Options.Renew = true, true },
		"trusted":     func(j *agent.JobSpec) { j.Target.Trusted = true },
	})
	s.submitEach(s.waiting, s.jobsThatWait())
	s.storeRoundAndChange()

	time.Sleep(30 * time.Second)
	s.isSlow.Store(true)
}

// jobsThatWait returns a schedule, and the jobs that would need real processes.
func (s *slowStarts) jobsThatWait() jobChanges {
	hash, size, err := s.Agent(1).PutBlob(s.T.Context(), strings.NewReader("a layer, or a program"))
	s.must(err)
	blob := tasks.Content{Blob: hash, Size: size}
	noWorker := tasks.Target{Where: "facts.cpus < 0", N: 1}

	return jobChanges{
		"schedule": func(j *agent.JobSpec) {
			j.Task.Argv = []string{"short"}
			j.Options.Start = &tasks.Start{Every: "* * * * *", Zone: "CET-1CEST,M3.5.0,M10.5.0/3"}
		},
		"large argument": func(j *agent.JobSpec) {
			j.Target = noWorker
			j.Task = tasks.Task{Kind: tasks.Function, Name: "f", Added: tasks.Added{ArgInBlob: true}, Content: &blob}
		},
		"setup": func(j *agent.JobSpec) {
			j.Target = noWorker
			j.Task.Setup = &tasks.Setup{Line: "true", Timeout: time.Hour, Copy: true}
			j.Task.HostHome = true
			j.Task.Argv = nil
			j.Task.Shell = "true"
			j.Task.Interpreter = "bash"
		},
		"image": func(j *agent.JobSpec) {
			variant := tasks.ImageVariant{Platform: "linux/amd64", Layers: []tasks.Content{blob}, Entrypoint: []string{"sh"}}
			j.Target = noWorker
			j.Task.Image = &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{variant}}
			j.Task.Entrypoint = true
			j.Task.OwnHome = true
			j.Task.Mounts = []tasks.Mount{{Dir: "/data", Path: "/data"}}
		},
		"snapshot": func(j *agent.JobSpec) {
			variant := tasks.ImageVariant{Platform: "linux/amd64", Layers: []tasks.Content{blob}, Snapshot: true}
			j.Target = noWorker
			j.Task.Image = &tasks.Image{Name: "mine", Variants: []tasks.ImageVariant{variant}}
		},
		"python": func(j *agent.JobSpec) {
			j.Target = noWorker
			j.Task = tasks.Task{Kind: tasks.Python, Name: "f", Callee: &tasks.Callee{File: "f.py"}, Added: tasks.Added{Project: &tasks.Project{Path: "/p"}}}
			j.Task.Always = true
			j.Task.Discard = []string{"*.log"}
		},
		"shipped": func(j *agent.JobSpec) {
			j.Target = noWorker
			j.Task = tasks.Task{Kind: tasks.Function, Name: "f", Added: tasks.Added{Ship: "linux/amd64"}, Inputs: []tasks.Input{{Name: "program", Content: blob}}}
		},
	}
}

func (s *slowStarts) storeRoundAndChange() {
	jobs, ctx := s.Agent(1).Jobs(), s.T.Context()

	s.running["round"] = s.submit(specWith("fail"))
	time.Sleep(5 * time.Second)
	s.must(jobs.Retry(ctx, s.running["round"], agent.RetrySpec{Argv: []string{"long"}}))

	s.waiting["held"] = s.submit(specWith("long", func(j *agent.JobSpec) { j.Options.Start = &tasks.Start{At: time.Now().Add(time.Minute)} }))
	hold := true
	s.must(jobs.Change(ctx, s.waiting["held"], tasks.Change{Hold: &hold}))
}

func specWith(program string, changes ...func(*agent.JobSpec)) agent.JobSpec {
	spec := agent.JobSpec{Task: tasks.Task{Argv: []string{program}}, Target: tasks.Target{Except: []string{"n1"}}}
	for _, change := range changes {
		change(&spec)
	}
	return spec
}

func takingFilesOf(job tasks.ID) func(*agent.JobSpec) {
	return func(j *agent.JobSpec) {
		j.Options.Start = &tasks.Start{After: []tasks.ID{job}, Files: []tasks.ID{job}}
		j.Task.JobInputs = []tasks.JobInput{{Job: job, Pattern: "made"}}
	}
}

func (s *slowStarts) submit(spec agent.JobSpec) tasks.ID {
	s.T.Helper()
	job, err := s.Agent(1).Jobs().Submit(s.T.Context(), spec)
	s.must(err)
	return job.Run
}

// submitEach submits each job as a single task and as a list, and adds their ids to a map.
func (s *slowStarts) submitEach(ids map[string]tasks.ID, jobs jobChanges) {
	for name, change := range jobs {
		spec := specWith("long", change)

		list, err := s.Agent(1).Jobs().SubmitBatch(s.T.Context(), spec, make([]agent.BatchItem, 2))
		if err != nil {
			s.T.Fatalf("list with %s: %v", name, err)
		}
		ids["list with "+name] = list.Run

		if !spec.Options.Hedge { // only lists have stragglers
			ids["task with "+name] = s.submit(spec)
		}
	}
}

func (s *slowStarts) checkJobs() {
	for name, id := range s.running {
		if job, err := s.Agent(1).Jobs().Get(s.T.Context(), id); err != nil || job.Done != job.Count {
			s.T.Errorf("the %s is %+v, %v; want it done", name, job, err)
		}
	}

	for name, id := range s.waiting {
		if job, err := s.Agent(1).Jobs().Get(s.T.Context(), id); err != nil || job.Queued != job.Count {
			s.T.Errorf("the %s is %+v, %v; want it queued", name, job, err)
		}
	}
}

func (s *slowStarts) must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}
