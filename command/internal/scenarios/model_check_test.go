//go:build integration

package scenarios

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks"
)

const (
	// patience is the time that the pool gets to reach the state of the model.
	patience = 15 * time.Second
	// noticeTime is the time in which a waiting job notices the end of another.
	noticeTime = 3 * time.Second
)

// settle waits until the pool has the state of the model.
func (x *trial) settle() {
	deadline := time.Now().Add(patience)
	pauses := backoff.Pauses{First: 20 * time.Millisecond, Max: time.Second}
	for pause := pauses.First; ; pause = pauses.Next(pause) {
		time.Sleep(pause)
		x.matchStarts()

		difference := x.comparePrograms()
		if difference == "" {
			difference = x.compareStates()
		}
		if difference == "" {
			break
		}
		if time.Now().After(deadline) {
			x.t.Fatal(difference)
		}
	}

	// No command shows which of its conditions a job has seen hold.
	if x.model.partlyMet {
		x.model.partlyMet = false
		time.Sleep(noticeTime)
	}
}

// matchStarts checks the order of execution. Each program that has started must belong to a task that runs in the model,
// must be the first of that task, and must have its files.
func (x *trial) matchStarts() {
	for _, prog := range x.pool.takeStarts() {
		x.note("%s starts with %q", prog.name, prog.inputs)

		running := x.model.running()
		i := slices.IndexFunc(running, func(t *task) bool { return t.name() == prog.name })
		if i < 0 {
			x.t.Fatalf("%s has started, but must not run now", prog.name)
		}

		t := running[i]
		if x.programs[t] != nil {
			x.t.Fatalf("%s has started twice", prog.name)
		}
		if want := slices.Sorted(slices.Values(t.round.inputs)); !slices.Equal(prog.inputs, want) {
			x.t.Fatalf("%s has got the files %q, want %q", prog.name, prog.inputs, want)
		}

		x.programs[t] = prog
		t.job.id = cmp.Or(t.job.id, prog.run) // no command prints the id of a timed run of the schedule
	}
}

// comparePrograms returns how the programs that run differ from the model, or "".
func (x *trial) comparePrograms() string {
	var got, want []string
	for _, prog := range x.pool.running() {
		got = append(got, prog.name)
	}
	for _, t := range x.model.running() {
		want = append(want, t.name())
		if x.programs[t] == nil {
			return t.name() + " has not started"
		}
	}

	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return fmt.Sprintf("the programs %q run, want %q", got, want)
	}
	return ""
}

// compareStates returns how the status of a job differs from the model, or "". It asks only for jobs that have changed.
func (x *trial) compareStates() string {
	for _, j := range x.model.jobs {
		want := fmt.Sprint(j.states())
		version := fmt.Sprint(len(j.rounds), want)
		if x.lastStates[j] == version {
			continue
		}

		a := x.pool.scagent("status", "-json", j.id)
		if got := fmt.Sprint(statesIn(a.stdout)); got != want {
			return fmt.Sprintf("the tasks of %s are %s, want %s\n%s%s", j.name, got, want, a.stdout, a.stderr)
		}
		x.lastStates[j] = version
	}
	return ""
}

// statesIn returns the states in the output of status -json, which describes a task or a run.
func statesIn(output string) (states []tasks.State) {
	var status struct {
		State tasks.State
		Tasks []api.TaskStatus
	}
	if err := json.Unmarshal([]byte(output), &status); err != nil {
		return nil
	}
	if status.Tasks == nil {
		return []tasks.State{status.State}
	}

	for _, t := range status.Tasks {
		states = append(states, t.State)
	}
	return states
}

// checkLogs compares the output of a job that has ended, by an id that leads to it.
func (x *trial) checkLogs(j *job, id string) {
	a := x.scagent("logs", "-no-prefix", "-stream", "stdout", id)
	x.wantStatus(a, 0)

	var want []string
	for _, t := range j.tasks() {
		want = append(want, strings.Fields(t.output())...)
	}
	if got := slices.Sorted(strings.FieldsSeq(a.stdout)); !slices.Equal(got, want) {
		x.t.Fatalf("logs of %s prints %q, want %q", j.name, got, want)
	}
}

// checkWait compares the exit status of wait for a job that has ended.
func (x *trial) checkWait(j *job) {
	a := x.scagent("wait", "-q", "-timeout", "5s", j.id)
	if (a.status == 0) != j.succeeded() || strings.Contains(a.stderr, "the unfinished tasks were not cancelled") {
		x.t.Fatalf("wait for %s exits with %d; its tasks are %s", j.name, a.status, j.states())
	}
}

// checkList checks that the list has one line for each job, and shows it as done only after its success.
func (x *trial) checkList() {
	const name, state = 1, 2 // columns

	a := x.scagent("tasks")
	listed := map[string][]string{}
	for line := range strings.Lines(a.stdout) {
		if columns := strings.Fields(line); len(columns) > state {
			listed[columns[name]] = append(listed[columns[name]], columns[state])
		}
	}

	for _, j := range x.submitted() {
		states := listed[j.name]
		if len(states) != 1 || (states[0] == string(tasks.StateDone)) != j.succeeded() {
			x.t.Fatalf("tasks lists %s as %q, want it once; its tasks are %s", j.name, states, j.states())
		}
	}
}

// checkEnd gives late programs time to start, and then compares all jobs.
func (x *trial) checkEnd() {
	if x.hasLiveSchedule() {
		x.wantStatus(x.scagent("cancel", "-q", x.model.schedule.id), 0)
	}

	time.Sleep(noticeTime)
	clear(x.lastStates)
	x.settle()
	x.checkList()

	for _, j := range x.submitted() {
		if !j.open() {
			x.checkWait(j)
		}
		x.checkFetch(j, j.id)
	}
}
