//go:build integration

package scenarios

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// maxJobs keeps the jobs of a trial few, so that the steps often meet at the same job.
	maxJobs = 7
	// longestStep is the time that a step may take. No step begins that close to a time of the schedule.
	longestStep = 20 * time.Second
)

// steps are the kinds of steps, with their weights. A step does nothing, and returns false, if it has no subject.
var steps = []struct {
	weight int
	take   func(*trial) bool
}{
	{12, (*trial).submit},
	{30, (*trial).finishTask},
	{12, (*trial).retry},
	{6, (*trial).retryTwo},
	{3, (*trial).cancel},
	{4, (*trial).fetch},
	{4, (*trial).readResults},
	{2, (*trial).killAndRestart},
	{1, (*trial).submitSchedule},
	{6, (*trial).useSchedule},
}

func (x *trial) takeStep() {
	if x.hasLiveSchedule() && time.Until(x.model.schedule.next) < longestStep {
		x.passTime()
		x.settle()
	}

	for taken := false; !taken; {
		taken = x.pickStep()(x)
	}

	// This kill comes before the agent has dealt with the consequences of the step.
	if x.oneIn(25) {
		x.kill()
		x.restart()
	}
	x.settle()
}

func (x *trial) pickStep() func(*trial) bool {
	var choices []func(*trial) bool
	for _, s := range steps {
		for range s.weight {
			choices = append(choices, s.take)
		}
	}
	return pick(x, choices)
}

// submitted returns the jobs that commands have submitted, without the runs of the schedule.
func (x *trial) submitted() []*job {
	s := x.model.schedule
	return slices.DeleteFunc(slices.Clone(x.model.jobs), func(j *job) bool { return s != nil && j.name == s.name })
}

// pickJob returns a random submitted job that meets a condition, or nil. One call in four ignores the condition.
func (x *trial) pickJob(preferred func(*job) bool) *job {
	jobs := x.submitted()
	if !x.oneIn(4) {
		jobs = slices.DeleteFunc(jobs, func(j *job) bool { return !preferred(j) })
	}
	return pick(x, jobs)
}

func (x *trial) submit() bool {
	req := x.randomRequest()
	holder := x.model.keyHolder(req.key)
	if holder == nil && len(x.submitted()) >= maxJobs {
		return false
	}

	id := x.wantID(x.scagent(req.commandLine()...))
	if holder != nil {
		if id != holder.id {
			x.t.Fatalf("the key %s leads to %s, want %s of %s", req.key, id, holder.id, holder.name)
		}
		return true
	}

	if slices.ContainsFunc(x.model.jobs, func(j *job) bool { return j.id == id }) {
		x.t.Fatalf("the submission returns the earlier job %s, want a new job", id)
	}
	x.model.submit(req, id)
	return true
}

func (x *trial) randomRequest() request {
	req := request{
		name:  fmt.Sprint("j", x.step),
		shape: pick(x, []shape{oneWorker, oneWorker, allWorkers, mapInputs}),
		key:   pick(x, []string{"", "", "", "red", "red", "blue"}),
	}

	for range x.random.IntN(3) {
		earlier := x.pickJob(func(j *job) bool { return !j.failing() })
		if earlier == nil || slices.Contains(req.after, earlier) || slices.Contains(req.afterAny, earlier) {
			continue
		}

		if x.oneIn(3) {
			req.afterAny = append(req.afterAny, earlier)
		} else {
			req.after = append(req.after, earlier)
		}
		if x.oneIn(2) {
			req.filesOf = append(req.filesOf, earlier)
		}
	}
	return req
}

// commandLine returns the arguments that submit the request, with further options.
func (req *request) commandLine(options ...string) []string {
	file := outputName(req.name, req.shape, "{}")
	options = append(options, "-q", "-detach", "-name", req.name, "-out", file)
	if req.key != "" {
		options = append(options, "-key", req.key)
	}
	if len(req.after) > 0 {
		options = append(options, "-after", joinIDs(req.after))
	}
	if len(req.afterAny) > 0 {
		options = append(options, "-after-any", joinIDs(req.afterAny))
	}
	for _, j := range req.filesOf {
		options = append(options, "-in", j.id+":**/*.out")
	}

	switch req.shape {
	case allWorkers:
		return slices.Concat([]string{"submit", "-all"}, options, []string{"--", "work", req.name, "host", file})
	case mapInputs:
		return slices.Concat([]string{"map"}, options, []string{"--", "work", req.name, "{}", file, ":::"}, labels[mapInputs])
	}
	return slices.Concat([]string{"submit"}, options, []string{"--", "work", req.name, labels[oneWorker][0], file})
}

func joinIDs(jobs []*job) string {
	var ids []string
	for _, j := range jobs {
		ids = append(ids, j.id)
	}
	return strings.Join(ids, ",")
}

// wantID returns the one id that a successful command has printed.
func (x *trial) wantID(a answer) string {
	ids := strings.Fields(a.stdout)
	if a.status != 0 || len(ids) != 1 {
		x.t.Fatalf("the command exits with %d and prints %q, want 0 and one id", a.status, ids)
	}
	return ids[0]
}

// finishTask ends a program with success or failure.
func (x *trial) finishTask() bool {
	t := pick(x, x.model.running())
	if t == nil {
		return false
	}

	end := ending{content: fmt.Sprintf("%s@%d", t.name(), x.step), large: x.oneIn(3)}
	if x.oneIn(3) {
		end.status = 3
	}

	x.note("%s ends: %+v", t.name(), end)
	x.programs[t].end <- end
	x.model.finish(t, end)
	return true
}

// retry repeats a job, by its first id or by that of a round.
func (x *trial) retry() bool {
	j := x.pickJob((*job).failing)
	if j == nil {
		return false
	}

	r := j.rounds[0]
	if x.oneIn(3) {
		r = pick(x, j.rounds)
	}

	a := x.scagent("retry", "-q", r.id)
	x.acceptRetry(j, r, a.status, strings.Fields(a.stdout))
	return true
}

// retryTwo repeats a job and one that it waits for in one command, in either order.
func (x *trial) retryTwo() bool {
	later := x.pickJob((*job).blocked)
	if later == nil {
		return false
	}

	earlier := pick(x, slices.Concat(later.after, later.afterAny))
	if earlier == nil || !earlier.failing() || earlier.blocked() || x.model.keyIsLost(earlier) {
		return false
	}

	operands := []string{earlier.id, later.id}
	reversed := x.oneIn(2)
	if reversed {
		slices.Reverse(operands)
	}

	a := x.scagent("retry", "-q", operands[0], operands[1])
	ids := strings.Fields(a.stdout)
	if len(ids) == 0 {
		x.t.Fatalf("retry prints no id, want a round of %s", earlier.name)
	}
	if reversed {
		slices.Reverse(ids)
	}

	x.acceptRetry(earlier, earlier.rounds[0], 0, ids[:1])
	x.acceptRetry(later, later.rounds[0], a.status, ids[1:])
	return true
}

// acceptRetry checks the answer to a retry with the id of a round, and adds the new round to the model.
func (x *trial) acceptRetry(j *job, r *round, status int, ids []string) {
	repeated := j.toRepeat(r)
	refused := status != 0 && len(ids) == 0

	switch {
	case len(repeated) == 0:
		if status != 0 || len(ids) > 0 {
			x.t.Fatalf("retry of %s exits with %d and prints %q, want 0 and no id: it has nothing to repeat", j.name, status, ids)
		}
	case x.model.keyIsLost(j):
		if !refused {
			x.t.Fatalf("retry of %s exits with %d and prints %q, want an error: another job has its key", j.name, status, ids)
		}
	case j.blocked() && refused: // a round that is cancelled at once is right too
	case status != 0 || len(ids) != 1:
		x.t.Fatalf("retry of %s exits with %d and prints %q, want 0 and a round for %q", j.name, status, ids, repeated)
	default:
		x.model.addRound(j, ids[0], repeated)
	}
}

func (x *trial) cancel() bool {
	j := x.pickJob((*job).open)
	if j == nil {
		return false
	}

	x.wantStatus(x.scagent("cancel", "-q", j.id), 0)
	x.model.cancel(j)
	return true
}

func (x *trial) wantStatus(a answer, status int) {
	if a.status != status {
		x.t.Fatalf("the command exits with %d, want %d", a.status, status)
	}
}

func (x *trial) fetch() bool {
	j := x.pickJob(func(j *job) bool { return len(j.withFiles()) > 0 })
	if j == nil {
		return false
	}

	x.checkFetch(j, j.id)
	if x.oneIn(2) {
		x.wantStatus(x.scagent("cache", "-clear", "-all"), 0)
		x.model.clearCaches()
	}
	return true
}

// checkFetch fetches the files of a job by an id that leads to it.
func (x *trial) checkFetch(j *job, id string) {
	dir := x.t.TempDir()
	args := []string{"fetch", "-q", "-out-dir", dir, id}

	// Other keepers may serve a file for a while after the leader has removed it. The model cannot say for how long.
	withPattern := len(x.pool.keepers) > 1 || x.oneIn(5)
	if withPattern {
		args = append(args, "*")
	}

	a := x.scagent(args...)
	want := x.model.fetch(j, withPattern)
	if got := readFiles(x.t, dir); !maps.Equal(got, want) {
		x.t.Fatalf("fetch of %s brings %v, want %v", j.name, got, want)
	}

	// If only some files were removed, either status is right.
	switch len(want) {
	case 0:
		x.wantStatus(a, 1)
	case len(j.withFiles()):
		x.wantStatus(a, 0)
	}
}

// readResults runs logs and wait for a job that has ended.
func (x *trial) readResults() bool {
	j := pick(x, x.submitted())
	if j == nil || j.open() {
		return false
	}

	x.checkLogs(j, j.id)
	x.checkWait(j)
	return true
}

// killAndRestart kills the submitter. While it is off, a task may end or a time of the schedule may pass.
func (x *trial) killAndRestart() bool {
	x.kill()
	if x.hasLiveSchedule() && x.oneIn(3) {
		x.passTime()
	} else {
		x.finishTask()
		time.Sleep(time.Duration(x.random.IntN(4)) * time.Second)
	}

	x.restart()
	return true
}

func (x *trial) kill() {
	x.note("kill the submitter")
	x.pool.Kill(submitter)
}

func (x *trial) restart() {
	x.note("restart the submitter")
	x.pool.restartSubmitter()
	clear(x.lastStates)
}

func (x *trial) hasLiveSchedule() bool { return x.model.schedule != nil && !x.model.schedule.ended }

func (x *trial) submitSchedule() bool {
	if x.model.schedule != nil {
		return false
	}

	req := request{name: "timer", shape: pick(x, []shape{oneWorker, allWorkers, mapInputs})}
	id := x.wantID(x.scagent(req.commandLine("-every", period.String())...))
	x.model.schedule = &schedule{request: req, id: id, next: time.Now().Add(period)}
	return true
}

// useSchedule waits for the next time of the schedule, or runs a command with its id.
func (x *trial) useSchedule() bool {
	if !x.hasLiveSchedule() {
		return false
	}

	s := x.model.schedule
	lastHasEnded := s.last != nil && !s.last.open()
	switch {
	case x.oneIn(8):
		x.wantStatus(x.scagent("cancel", "-q", s.id), 0)
		s.ended = true
	case lastHasEnded && x.oneIn(2):
		x.checkLogs(s.last, s.id)
		x.checkFetch(s.last, s.id)
	case (lastHasEnded || s.last == nil) && x.oneIn(2):
		id := x.wantID(x.scagent("retry", "-q", s.id))
		s.last = x.model.submit(s.request, id)
	default:
		x.passTime()
	}
	return true
}

// passTime waits until just after the next time of the schedule.
func (x *trial) passTime() {
	x.note("a time of the schedule passes")
	time.Sleep(time.Until(x.model.schedule.next) + time.Second)
	x.model.tick()
}
