//go:build integration

package jobtable

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// option is an option of a job in each interface, and its effect on a job whose first program fails.
type option struct {
	flags string
	json  string // members of the request
	set   func(*spec)
	works func(*effect) bool
}

type spec = agent.JobSpec

// earlierJob stands for the id of a job that has failed, in flags and JSON. In Go that is the zero ID.
const earlierJob = "EARLIER"

const second = time.Second

var delayed = option{"-at +2s", `"options":{"at":"+2s"}`, func(s *spec) { s.Options.Start = &tasks.Start{At: time.Now().Add(2 * second)} }, func(e *effect) bool { return e.began(0) >= 2*second }}

// oneEachDay is a limit that lets only the first task with a name start during a test.
func oneEachDay(name string) option {
	limit := name + "=1/24h"
	return option{flags: "-limit " + limit, json: `"options":{"limits":["` + limit + `"]}`, set: func(s *spec) { s.Options.Limits = limit }}
}

// token is the value of the variable TOKEN in the environment of commands.
const token = "s3cret"

var secretEnv = option{"-secret-env TOKEN", `"task":{"secret_env":{"TOKEN":"s3cret"}}`, func(s *spec) { s.Task.SecretEnv = map[string]string{"TOKEN": token} }, func(e *effect) bool { return e.task.Env["TOKEN"] == token }}

var plainEnv = option{"-env A=1", `"task":{"env":{"A":"1"}}`, func(s *spec) { s.Task.Env = map[string]string{"A": "1"} }, func(e *effect) bool { return e.task.Env["A"] == "1" }}

var options = []option{
	{"-name x", `"options":{"name":"x"}`, func(s *spec) { s.Options.Name = "x" }, func(e *effect) bool { return e.job.Name == "x" }},
	{"-priority 7", `"options":{"priority":7}`, func(s *spec) { s.Options.Priority = 7 }, func(e *effect) bool { return e.early.Priority == 7 }},
	{"-options testdata/options.json", `"options":{"priority":7}`, func(s *spec) { s.Options.Priority = 7 }, func(e *effect) bool { return e.early.Priority == 7 }},
	{"-timeout 500ms", `"options":{"timeout_seconds":0.5}`, func(s *spec) { s.Options.Timeout = second / 2 }, func(e *effect) bool { return e.job.Tasks[0].Reason.String() == "timeout" }},
	{"-grace 3s", `"options":{"grace_seconds":3}`, func(s *spec) { s.Options.Grace = 3 * second }, func(e *effect) bool { return e.task.Grace == 3*second }},
	{"-keep-failed 1h", `"options":{"keep_failed_seconds":3600}`, func(s *spec) { s.Options.KeepFailed = time.Hour }, func(e *effect) bool { return e.job.Tasks[0].Cause.OrZero().KeptSeconds == 3600 }},
	{"-retry 1", `"options":{"retry":1}`, func(s *spec) { s.Options.Retry = 1 }, func(e *effect) bool { return e.job.Done == 1 }},
	{"-retry 1 -retry-wait 2s", `"options":{"retry":1,"retry_wait_seconds":2}`, func(s *spec) { s.Options = tasks.Options{Retry: 1, RetryWait: 2 * second} }, func(e *effect) bool { return e.began(1) >= 2*second }},
	{"-slots 2", `"options":{"slots":2}`, func(s *spec) { s.Options.Slots = 2 }, func(e *effect) bool { return e.busy == 2 }},
	{"-slots all", `"options":{"all_slots":true}`, func(s *spec) { s.Options.Slots = tasks.AllSlots }, func(e *effect) bool { return e.busy == 2 }},
	{"-need licence=1", `"options":{"need":{"licence":1}}`, func(s *spec) { s.Options.Need = "licence=1" }, func(e *effect) bool { return e.task.Need == "licence=1" }},
	{"-need x=1 -wait-workers 1s", `"options":{"need":{"x":1},"wait_workers_seconds":1}`, func(s *spec) { s.Options = tasks.Options{Need: "x=1", WaitWorkers: second} }, func(e *effect) bool { return e.job.Lost == 1 && len(e.starts) == 0 }},
	{"-key k -retry 1", `"options":{"key":"k","retry":1}`, func(s *spec) { s.Options = tasks.Options{Key: "k", Retry: 1} }, func(e *effect) bool { return e.submitAgain() == e.id }},
	{"-keep here", `"options":{"keep":"here"}`, func(s *spec) { s.KeepHere = true }, func(e *effect) bool { return e.receiverKeeps(e.id) }},

	delayed,
	{"-every 1h", `"options":{"every":"1h"}`, func(s *spec) { s.Options.Start = &tasks.Start{Every: "1h"} }, func(e *effect) bool { return e.job.Schedule != nil }},
	{"-after EARLIER", `"options":{"after":["EARLIER"]}`, func(s *spec) { s.Options.Start = &tasks.Start{After: []tasks.ID{{}}} }, func(e *effect) bool { return e.job.Cancelled == 1 }},
	{"-after-any EARLIER", `"options":{"after_any":["EARLIER"]}`, func(s *spec) { s.Options.Start = &tasks.Start{AfterAny: []tasks.ID{{}}} }, func(e *effect) bool { return e.began(1) >= runTime/2 }},

	{"-on n2", `"target":{"on":["n2"]}`, func(s *spec) { s.Target = tasks.On("n2") }, func(e *effect) bool { return e.ranOnlyOn("n2") }},
	{"-all", `"target":{"all":true}`, func(s *spec) { s.Target = tasks.All() }, func(e *effect) bool { return len(e.starts) == 2 }},
	{"-all -except n1", `"target":{"all":true,"except":["n1"]}`, func(s *spec) { s.Target = tasks.Target{All: true, Except: []string{"n1"}} }, func(e *effect) bool { return e.ranOnlyOn("n2") }},
	{"-where name=='n1'", `"target":{"where":"name=='n1'"}`, func(s *spec) { s.Target = tasks.Where("name=='n1'") }, func(e *effect) bool { return e.ranOnlyOn("n1") }},
	{"-n 2", `"target":{"n":2}`, func(s *spec) { s.Target.N = 2 }, func(e *effect) bool { return len(e.starts) == 2 }},
	{"-all -j 1", `"target":{"all":true},"options":{"at_once":1}`, onAll(tasks.Pace{Limit: 1}), func(e *effect) bool { return e.began(1) >= runTime }},
	{"-all -limit x=1", `"target":{"all":true},"options":{"limits":["x=1"]}`, func(s *spec) { s.Target, s.Options.Limits = tasks.All(), "x=1" }, func(e *effect) bool { return e.began(1) >= runTime }},
	{"-all -pause 1s", `"target":{"all":true},"options":{"pause_seconds":1}`, onAll(tasks.Pace{Pause: second}), func(e *effect) bool { return e.began(1) >= runTime+second }},
	{"-all -j 1 -halt soon,fail=1", `"target":{"all":true},"options":{"at_once":1,"halt":"soon,fail=1"}`, onAll(tasks.Pace{Limit: 1, Halt: tasks.Halt{What: "fail", Count: 1}}), func(e *effect) bool { return e.job.Cancelled == 1 }},

	plainEnv,
	secretEnv,
	{"-host-home", `"task":{"host_home":true}`, func(s *spec) { s.Task.HostHome = true }, func(e *effect) bool { return e.task.HostHome }},
	{"-own-home", `"task":{"own_home":true}`, func(s *spec) { s.Task.OwnHome = true }, func(e *effect) bool { return e.task.OwnHome }},
	{"-setup a -setup-timeout 500ms", `"task":{"setup":"a","setup_timeout_seconds":0.5}`, func(s *spec) { s.Task.Setup = &tasks.Setup{Line: "a", Timeout: second / 2} }, func(e *effect) bool { return e.job.Tasks[0].Reason == tasks.SetupFailed }},
	{"-setup b -setup-copy", `"task":{"setup":"b","setup_copy":true}`, func(s *spec) { s.Task.Setup = &tasks.Setup{Line: "b", Copy: true} }, func(e *effect) bool { return e.starts[len(e.starts)-1].task.Setup.Copy }},
	{"-out-always log", `"task":{"outputs_always":["log"]}`, func(s *spec) { s.Task.OutputsAlways = []string{"log"} }, func(e *effect) bool { return slices.Contains(e.task.AllOutputs(), "log") }},
	{"-out-temp part", `"task":{"outputs_temp":["part"]}`, func(s *spec) { s.Task.OutputsTemp = []string{"part"} }, func(e *effect) bool { return slices.Contains(e.task.OutputsTemp, "part") }},
	{"-checkpoint state", `"task":{"checkpoint":["state"]}`, func(s *spec) { s.Task.Checkpoint = &tasks.Checkpoint{Paths: []string{"state"}} }, func(e *effect) bool { return e.task.Checkpoint != nil }},
}

func onAll(pace tasks.Pace) func(*spec) {
	return func(s *spec) {
		s.Target = tasks.All()
		s.Options.Pace = &pace
	}
}

// effect is what has happened to the job of an option.
type effect struct {
	*column
	request   request
	id        tasks.ID
	submitted time.Time

	early  api.RunOverview // while its first program runs
	busy   int             // slots of the pool at that time
	job    api.RunOverview // at its end
	starts []start
	task   tasks.Task // as its first worker got it
}

// began returns when a program has started, from the submission on, or -1.
func (e *effect) began(i int) time.Duration {
	if i >= len(e.starts) {
		return -1
	}
	return e.starts[i].at.Sub(e.submitted)
}

func (e *effect) ranOnlyOn(worker string) bool {
	return e.job.Count == 1 && e.job.Tasks[0].Worker == worker
}

func (e *effect) submitAgain() tasks.ID { return e.submitter.submit(e.request) }

func (o option) check(c *column) {
	if strings.Contains(o.flags, earlierJob) {
		o = o.after(c.start(request{command: "flaky"}))
	}

	jobs := c.pool.Agent(1).Jobs()
	e := &effect{column: c, request: request{command: "flaky", option: o}, submitted: time.Now()}
	e.id = c.submitter.submit(e.request)

	time.Sleep(runTime / 4)
	e.early = value(jobs.Get(c.t.Context(), e.id))
	e.busy = c.pool.Agent(1).Info().Busy + c.pool.Agent(2).Info().Busy
	if e.early.Schedule != nil {
		time.Sleep(runTime)
		c.cancel(e.id)
	} else {
		c.wait(e.id)
	}

	e.job = value(jobs.Get(c.t.Context(), e.id))
	e.starts = c.programs.take()
	if len(e.starts) > 0 {
		e.task = e.starts[0].task
	}
	if !o.works(e) {
		must(fmt.Errorf("the option has no effect: %d starts, and the job is %s", len(e.starts), value(json.Marshal(e.job.RunSummary))))
	}
}

// after returns the option with an id in place of earlierJob.
func (o option) after(id tasks.ID) option {
	o.flags = strings.ReplaceAll(o.flags, earlierJob, id.String())
	o.json = strings.ReplaceAll(o.json, earlierJob, id.String())

	set := o.set
	o.set = func(s *spec) {
		set(s)
		copy(s.Options.Start.After, []tasks.ID{id})
		copy(s.Options.Start.AfterAny, []tasks.ID{id})
	}
	return o
}
