//go:build integration && unix

package crossing

import (
	"encoding/json"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
)

// The methods of the user return the answer of the first command that fails, or nil.

// useWithRecovery runs the job. After a failure that the disturbance explains, the user begins again, so that this
// scenario too ends with a comparison.
func (w *world) useWithRecovery() *answer {
	failed := w.use()
	if failed == nil {
		return nil
	}

	if w.suffered(cancelAtEnd) && failed.status != hasHung {
		return w.retryCancelled()
	}

	w.excuse = w.excuseFor(*failed)
	if w.excuse == "" {
		return failed
	}

	narrate("the user begins again, because %s", w.excuse)
	return w.beginAgain(*failed)
}

// retryCancelled runs what a cancel has left. That alone must bring all files, also those of a detached job.
func (w *world) retryCancelled() *answer {
	id := w.ledger.lastRunOf(firstTask)
	w.ledger.planFailures(0)

	if a := w.await("", w.retryLine(id)...); a.status != 0 {
		return &a
	}
	if failed := w.checkLogs(id); failed != nil {
		return failed
	}
	return w.fetchTemporary(id)
}

// retryLine returns the arguments of a retry. The program ignores the variable of a correction.
func (w *world) retryLine(id string) []string {
	if w.Corrects {
		return []string{"retry", "-wait", "-env", "MENDED=1", id}
	}
	return []string{"retry", "-wait", id}
}

// beginAgain types the same lines once more. With -resume, the user appends to the earlier output.
func (w *world) beginAgain(failed answer) *answer {
	w.begunAgain = true
	if w.canResume() {
		failed = w.withResumedOutput(failed)
		w.resumed = &failed
		w.logged, _ = readJoblog()
	}
	return w.use()
}

func (j *job) canResume() bool { return j.hasAny("-resume", "-resume-failed") }

func (w *world) withResumedOutput(a answer) answer {
	if w.resumed != nil {
		a.isResumed = true
		a.stdout = w.resumed.stdout + a.stdout
		a.stderr = w.resumed.stderr + a.stderr
	}
	return a
}

func (w *world) use() *answer {
	switch {
	case w.needsRetry():
		w.ledger.planFailures(math.MaxInt)
	case w.failsOnce:
		w.ledger.planFailures(1)
	default:
		w.ledger.planFailures(0)
	}

	earlier := ""
	if w.hasEarlierJob() {
		a := w.scagent("", w.earlierCommandLine()...)
		if a.status != 0 {
			return &a
		}
		earlier = strings.TrimSpace(a.stdout)
	}

	if w.Watcher == followed {
		return w.follow(w.commandLine(earlier))
	}
	return w.detach(w.commandLine(earlier))
}

func (w *world) hasRetried() bool { return w.Course == retried || w.suffered(cancelAtEnd) }

func (w *world) needsRetry() bool { return w.Course == retried && !w.begunAgain }

func (w *world) follow(line []string) *answer {
	if i := slices.Index(line, "-resume"); i >= 0 && w.hasResumedFailures() {
		line[i] = "-resume-failed"
	}

	awaitDetach := w.detachLater()
	a := w.await(w.userStdin(), line...)
	if id := awaitDetach(); id != "" && (a.status == 0 || a.status == wasKilled) {
		if a.status == 0 {
			w.checkOutput(a, w.want.tasks)
		}
		return w.attach(id)
	}

	if a.status != w.firstStatus() {
		return &a
	}

	id := w.ledger.lastRunOf(firstTask)
	if w.begunAgain && w.hasAny("-reuse") { // the ledger knows no job whose task was reused
		id = "last"
	}

	if !w.needsRetry() {
		w.checkOutput(w.withResumedOutput(a), w.want.tasks)
		w.checkJoblog()
		return w.fetchTemporary(id)
	}

	if w.canResume() {
		return w.beginAgain(a)
	}

	w.checkOutput(a, w.want.tasks[1:])
	if failed := w.retry(id); failed != nil {
		return failed
	}
	return w.fetchTemporary(id)
}

// detachLater detaches the followed job in another terminal, once a task has started. wait returns its id after a success.
func (w *world) detachLater() (wait func() string) {
	if !w.DetachesLater || w.Course == retried || w.begunAgain {
		return func() string { return "" }
	}

	ended := make(chan struct{})
	detached := make(chan string, 1)
	go func() {
		defer close(detached)
		for !w.ledger.has(func(s start) bool { return s.task == firstTask }) {
			select {
			case <-ended:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}

		id := w.ledger.lastRunOf(firstTask)
		if a := w.scagent("", "change", "-detach", id); a.status == 0 {
			detached <- id
		}
	}()

	return func() string {
		close(ended)
		return <-detached
	}
}

// attach gets the output and the files of a job.
func (w *world) attach(id string) *answer {
	a := w.awaitAgainIfKilled("attach", id)
	if a.status != 0 {
		return &a
	}

	a.isOfSubmit = w.Verb == submit
	w.checkOutput(a, w.want.tasks)
	return w.fetchTemporary(id)
}

// firstStatus returns the status of the job before a retry.
func (w *world) firstStatus() int {
	switch {
	case !w.needsRetry():
		return 0
	case len(w.want.tasks) == 1:
		return failedStatus
	}
	return 1
}

func (w *world) detach(line []string) *answer {
	a := w.scagent(w.userStdin(), line...)
	if a.status != 0 {
		return &a
	}

	id := idIn(a.stdout)
	run := id
	if w.Course == scheduled {
		var failed *answer
		if run, failed = w.holdSchedule(id); failed != nil {
			return failed
		}
	}

	if w.Watcher == attached && !w.needsRetry() {
		return w.attach(run)
	}
	if failed := w.watch(run); failed != nil {
		return failed
	}
	if w.needsRetry() {
		if failed := w.retry(id); failed != nil {
			return failed
		}
	}
	if w.Watcher == attached {
		return w.attach(id)
	}
	return w.collect(id)
}

func idIn(stdout string) string {
	var submitted struct{ Run string }
	if json.Unmarshal([]byte(stdout), &submitted) == nil {
		return submitted.Run
	}
	return strings.TrimSpace(stdout)
}

func (w *world) awaitSecondRun() (started bool) {
	w.waiting.Store(true)
	defer w.waiting.Store(false)

	before := w.ledger.countRuns()
	for began := time.Now(); time.Since(began) < patience; time.Sleep(100 * time.Millisecond) {
		if w.ledger.countRuns() >= before+2 {
			return true
		}
	}
	return false
}

var lastRunField = regexp.MustCompile(`"last_run": ?"(\w+)"`)

// holdSchedule holds a schedule after its second run has started, and returns its last run.
func (w *world) holdSchedule(id string) (run string, failed *answer) {
	if !w.awaitSecondRun() {
		return "", &answer{args: []string{"the schedule"}, status: hasHung}
	}
	if failed := w.succeed("change", "-hold", id); failed != nil {
		return "", failed
	}

	a := w.scagent("", "status", "-json", id)
	field := lastRunField.FindStringSubmatch(a.stdout)
	if field == nil {
		return "", &a
	}
	return field[1], nil
}

func (w *world) watch(id string) *answer {
	var logs answer
	if w.Watcher == detachedLogs {
		if logs = w.awaitAgainIfKilled("logs", "-f", "-no-prefix", id); logs.status != 0 {
			return &logs
		}
	}

	if a := w.awaitAgainIfKilled("wait", id); a.status != w.firstStatus() {
		return &a
	}

	if w.Watcher == detachedLogs && !w.needsRetry() {
		w.checkOutput(logs, w.want.tasks)
	}
	return nil
}

func (w *world) retry(id string) *answer {
	w.ledger.planFailures(0)

	a := w.await("", w.retryLine(id)...)
	switch {
	case a.status == wasKilled && w.Watcher != followed:
		a = w.await("", "wait", id)
	case a.status == 0:
		w.checkOutput(a, w.want.tasks[:1])
	}

	if a.status != 0 {
		return &a
	}
	return nil
}

func (w *world) checkLogs(id string) *answer {
	a := w.scagent("", "logs", "-no-prefix", id)
	if a.status != 0 {
		return &a
	}
	w.checkOutput(a, w.want.tasks)
	return nil
}

// collect reads the stored output and files of a job that has succeeded.
func (w *world) collect(id string) *answer {
	if failed := w.checkLogs(id); failed != nil {
		return failed
	}

	if w.ResultBytes == 0 && !w.inProject {
		return nil
	}
	if failed := w.succeed("fetch", id); failed != nil {
		return failed
	}
	return w.fetchTemporary(id)
}

func (w *world) fetchTemporary(id string) *answer {
	if !w.leavesFrames {
		return nil
	}
	if w.resumed == nil {
		return w.succeed("fetch", id, "frames*")
	}

	// Each command of -resume is a job of its own.
	for _, task := range w.want.tasks {
		if failed := w.succeed("fetch", w.ledger.lastRunOf(task), "frames"+task); failed != nil {
			return failed
		}
	}
	return nil
}

func (w *world) succeed(args ...string) *answer {
	if a := w.scagent("", args...); a.status != 0 {
		return &a
	}
	return nil
}

func (w *world) awaitAgainIfKilled(args ...string) answer {
	if a := w.await("", args...); a.status != wasKilled {
		return a
	}
	return w.await("", args...)
}

// repeat deletes the results of a job with -reuse, and types its lines again.
func (w *world) repeat() *answer {
	w.checkFiles()
	w.userFiles().restore(w.dir)
	w.begunAgain = true
	w.resumed = nil

	before := len(w.ledger.allStarts())
	failed := w.use()
	if w.hasAny("-renew") {
		return failed
	}

	// These results are not whole, or their inputs are not certain.
	isCut := w.Verb == mapPipe && max(w.StdoutBytes, w.StderrBytes) > mib
	hasNewMaster := w.suffered(stoppedAgent, killedAgent, killedLeader) || w.isAtKeepers() && w.suffered(outages...) && w.victim == w.owner
	mayRun := isCut || w.program.savesState || w.Course == afterTemp && hasNewMaster
	hasOtherKey := w.Corrects && w.hasRetried()

	for _, s := range w.ledger.allStarts()[before:] {
		if s.task != earlierTask && !mayRun && !hasOtherKey {
			w.findings = append(w.findings, finding{symptom: needlessRun, source: source{task: s.task}})
		}
	}
	return failed
}
