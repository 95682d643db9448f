//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/chaos/cluster"
	"github.com/scagent/scagent/test/chaos/nemesis"
	"github.com/scagent/scagent/test/chaos/steps"
)

// This file runs long tasks through the command line, as a user does. work.go judges what they have done.

const (
	maxLongTasks = 100
	// checkpointEvery is the interval of the tasks that have a checkpoint, which is every second one.
	checkpointEvery = 2 * time.Second
)

// longProfiles have only faults whose cost in work is promised.
var longProfiles = []string{"none", "blips", "night"}

// validateLong returns an error for options that do not fit -long or -keepers.
func (o *options) validateLong() error {
	switch {
	case o.long == 0 && o.keepers:
		return errors.New("-keepers needs -long")
	case o.long == 0:
		return nil
	case o.long < time.Second:
		return fmt.Errorf("-long is %v; want at least 1s", o.long)
	case o.tasks > maxLongTasks:
		return fmt.Errorf("-tasks is %d; with -long, want at most %d", o.tasks, maxLongTasks)
	case !slices.Contains(longProfiles, o.profile):
		return fmt.Errorf("-profile is %s; with -long, want one of %s", o.profile, strings.Join(longProfiles, ", "))
	case o.keepers && o.masters != 1 && o.masters != 3:
		return fmt.Errorf("-masters is %d; with -keepers, want 1 or 3", o.masters)
	}
	return nil
}

// longJob is a detached job of one long task.
type longJob struct {
	id         string
	input      []byte
	checkpoint bool
	status     api.TaskStatus // when it has ended
}

// desk returns the node on which jobs are submitted.
func (r *runner) desk() *cluster.Node { return r.cluster.Node("m1") }

// stepsPerTask returns the number of steps of a long task.
func (o *options) stepsPerTask() int { return int(o.long / steps.Duration) }

// runLong performs a run with long tasks.
func (r *runner) runLong(ctx context.Context) (*result, error) {
	program, err := cluster.BuildLongTask(r.dir)
	if err != nil {
		return nil, err
	}

	r.secured = true
	if err := r.start(ctx); err != nil {
		return nil, err
	}
	defer r.cluster.Close()

	if r.keepers {
		masters, _ := r.names()
		if _, err := r.desk().Run(ctx, append([]string{"keep"}, masters...)...); err != nil {
			return nil, err
		}
	}

	jobs, err := r.submitLong(ctx, program)
	if err != nil {
		return nil, err
	}
	faults, err := r.disturb(ctx)
	if err != nil {
		return nil, err
	}

	res := &result{faults: r.faults}
	for _, job := range jobs {
		if err := r.collect(ctx, job); err != nil {
			res.problems = append(res.problems, fmt.Sprintf("job %s: %v", job.id, err))
		}
	}
	if err := r.awaitLastStep(ctx); err != nil {
		return nil, err
	}
	return res, r.judgeLong(res, jobs, faults)
}

// submitLong submits the jobs, with the default number of attempts.
func (r *runner) submitLong(ctx context.Context, program string) (jobs []*longJob, err error) {
	if err := createShared(r.path("steps")); err != nil {
		return nil, err
	}

	for i := range r.tasks {
		job := &longJob{input: steps.Begin([]byte{byte(i)}).File(), checkpoint: i%2 == 0}
		name := "input" + strconv.Itoa(i)
		if err := os.WriteFile(r.path(name), job.input, 0o644); err != nil {
			return nil, err
		}

		args := []string{"submit", "-detach", "-in", name + ":input", "-out", "result"}
		if job.checkpoint {
			args = append(args, "-checkpoint", "state", "-checkpoint-every", checkpointEvery.String())
		}
		id, err := r.desk().Run(ctx, append(args, "--", program, r.dir, strconv.Itoa(r.stepsPerTask()))...)
		if err != nil {
			return nil, err
		}

		job.id = strings.TrimSpace(id)
		jobs = append(jobs, job)
	}
	return jobs, nil
}

// disturb injects faults for as long as a task runs, heals the cluster, and returns the times of the faults.
func (r *runner) disturb(ctx context.Context) (faults timeline, err error) {
	schedule, err := nemesis.Schedule(r.profile, r.seed, r.nodes())
	if err != nil {
		return nil, err
	}
	r.log.Printf("profile %s, seed %d: %d tasks of %v on %d workers; keepers: %t", r.profile, r.seed, r.tasks, r.long, r.workers, r.keepers)

	striking, stop := context.WithTimeout(ctx, r.long)
	defer stop()
	r.faults = map[nemesis.Kind]int{}
	err = nemesis.Run(striking, schedule, func(s nemesis.Step) error {
		r.log.Println(s.String())
		r.faults[s.Kind]++

		faults.begin(s.Fault, time.Now())
		err := r.cluster.Apply(s.Fault)
		faults.end(s.Fault, time.Now())
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("nemesis: %w", err)
	}

	if err := r.cluster.Heal(); err != nil {
		return nil, err
	}
	faults.endAll(time.Now())
	return faults, r.reunite(ctx)
}

// collect waits for a job, and returns an error unless it has the right result and output.
func (r *runner) collect(ctx context.Context, job *longJob) error {
	timeout := time.Duration(r.tasks)*r.long + settleTimeout // even if they run one after the other
	line, waitErr := r.desk().Run(ctx, "wait", "-json", "-timeout", timeout.String(), job.id)
	if err := json.Unmarshal([]byte(line), &job.status); err != nil {
		return errors.Join(waitErr, err)
	}
	if job.status.State != tasks.StateDone {
		return fmt.Errorf("it is %s: %s", job.status.State, job.status.Error)
	}

	state := steps.Begin(job.input)
	var lines []string
	for range r.stepsPerTask() {
		state = state.Next()
		lines = append(lines, state.Line())
	}

	if _, err := r.desk().Run(ctx, "fetch", "-out-dir", job.id, job.id); err != nil {
		return err
	}
	file, err := os.ReadFile(r.path(job.id + "/result"))
	if err != nil {
		return err
	}
	if !bytes.Equal(file, state.File()) {
		return errors.New("its result is wrong")
	}

	output, err := r.desk().Run(ctx, "logs", "-stream", "stdout", job.id)
	if err != nil {
		return err
	}
	hasNotice := strings.Contains(job.status.Cause.OrZero().Omission, "may repeat lines")
	return checkOutput(output, lines, job.checkpoint && hasNotice)
}

// awaitLastStep waits until no attempt takes steps, so that the stop of the agents hides none that outlives its task.
func (r *runner) awaitLastStep(ctx context.Context) error {
	const quiet = 10 * steps.Duration
	for ctx.Err() == nil {
		info, err := os.Stat(r.path("steps"))
		if err != nil || time.Since(info.ModTime()) > quiet {
			return err
		}
		time.Sleep(steps.Duration)
	}
	return ctx.Err()
}

// judgeLong stops the agents, and adds the wasted work and the problems to res.
func (r *runner) judgeLong(res *result, jobs []*longJob, faults timeline) error {
	_, failed := r.cluster.Ended()
	res.problems = append(res.problems, failed...)
	if err := r.cluster.Stop(); err != nil {
		res.problems = append(res.problems, err.Error())
	}
	if err := r.cluster.Close(); err != nil {
		return err
	}

	log, err := os.ReadFile(r.path("steps"))
	if err != nil {
		return err
	}
	attempts, err := parseSteps(string(log))
	if err != nil {
		return err
	}

	res.work = &workReport{}
	for _, job := range jobs {
		if s := job.status; s.State == tasks.StateDone {
			task := longTask{id: job.id, steps: r.stepsPerTask(), checkpoint: job.checkpoint, ended: s.FinishedAt.Time, attempts: attempts[s.ID.String()]}
			res.work.add(task)
			res.problems = append(res.problems, task.problems(faults)...)
		}
	}
	return r.checkHistories(res)
}
