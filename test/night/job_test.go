//go:build integration

package night

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

const (
	// tryPause is the time between two tries of a command.
	tryPause = 20 * time.Second
	// statusOwnError is the exit status of a command that has not seen the end of its job.
	statusOwnError = 125
)

// job is a job and its user. The fields below tasks belong to the goroutine of run.
type job struct {
	jobPlan
	world *world
	name  string
	tasks []*task

	last        answer        // of the command that saw the end
	cancelledAt time.Duration // when the agent accepted the cancel
}

func newJob(w *world, i int) *job {
	j := &job{jobPlan: w.plan.jobs[i], world: w, name: string(rune('a' + i))}
	for n, length := range j.lengths {
		t := &task{name: fmt.Sprint(j.name, n), job: j, length: length}
		j.tasks = append(j.tasks, t)
		w.tasks[t.name] = t
	}
	return j
}

func (j *job) outDir() string { return j.world.path("results-" + j.name) }

// commandLine returns the command that starts the job.
func (j *job) commandLine() []string {
	name, input := "submit", j.tasks[0].name
	var inputs []string
	if len(j.tasks) > 1 {
		name, input, inputs = "map", "{}", []string{":::"}
		for _, t := range j.tasks {
			inputs = append(inputs, t.name)
		}
	}

	args := []string{name, "-in", j.world.path(inputFile), "-out", input + ".out"}
	if j.detached {
		args = append(args, "-detach", "-key", j.name) // the user repeats a command that fails
	} else {
		args = append(args, "-out-dir", j.outDir())
	}
	if j.checkpoint && *simCheckpoints {
		args = append(args, "-checkpoint", stateFile)
	}
	if !j.world.plan.calm {
		args = append(args, "-attempts", "10")
	}

	return append(append(args, "--", "work", input), inputs...)
}

// run does what the user does.
func (j *job) run() {
	time.Sleep(j.at)
	if !j.detached {
		j.last = j.follow()
		return
	}

	id := strings.TrimSpace(j.insist(j.commandLine()...).stdout)
	if j.cancelAt != 0 {
		time.Sleep(j.cancelAt - j.world.now())
		j.insist("cancel", id)
		j.cancelledAt = j.world.now()
	}

	j.last = j.await(id)
	if j.last.status == 0 && j.cancelAt == 0 {
		j.last = j.insist("fetch", "-out-dir", j.outDir(), id)
	}
}

// follow runs the command of a job that is not detached. It repeats one that was rejected because no worker was in reach.
func (j *job) follow() answer {
	for {
		a := j.world.scagent(j.commandLine()...)
		hasRun := slices.ContainsFunc(j.world.programs(), func(p program) bool { return p.task.job == j })
		wasRejected := !hasRun && strings.Contains(a.stderr, tasks.ErrNoMatch.Error())
		if !wasRejected || j.world.now() >= morning {
			return a
		}
		time.Sleep(tryPause)
	}
}

// insist repeats a command until it succeeds, because the agent or the keepers may be away.
func (j *job) insist(args ...string) answer {
	for {
		a := j.world.scagent(args...)
		if a.status == 0 || j.world.now() >= morning {
			return a
		}
		if *simLog {
			j.world.t.Logf("%v: scagent %s = %+v", j.world.now(), args, a)
		}
		time.Sleep(tryPause)
	}
}

// await returns the answer of "scagent wait" that tells the end of a detached job.
func (j *job) await(id string) answer {
	for {
		a := j.world.scagent("wait", "-timeout", "5m", id)
		if a.status != statusOwnError || j.world.now() >= morning {
			return a
		}
		time.Sleep(tryPause)
	}
}
