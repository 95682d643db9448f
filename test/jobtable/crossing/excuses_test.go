//go:build integration && unix

package crossing

import (
	"errors"
	"slices"
	"strings"
)

// excuses are the rules by which a disturbance explains that a command has failed. None explains a hang.
var excuses = []struct {
	reason  string
	applies func(*world, answer) bool
}{
	{"the command was killed", func(_ *world, a answer) bool {
		return a.status == wasKilled
	}},
	{"-pipe ends with its agent", func(w *world, a answer) bool {
		return a.has("-pipe") && w.hasEndedWithAgent(a)
	}},
	{"-attempts 1 does not repeat an interrupted task", func(w *world, a answer) bool {
		mustOutlast := w.suffered(killedCommand) || w.isDetachedInOutage()
		return w.hasAny("-attempts") && !mustOutlast && a.blames("lost", "stopped")
	}},
	{"a young task for one worker may have stopped that agent itself, and is not repeated", func(w *world, a answer) bool {
		return w.isBoundToWorker() && w.suffered(stoppedWorker) && a.blames("the task may have caused this")
	}},
	{"a followed job waits only 10 s for its only worker", func(w *world, a answer) bool {
		isShort := w.Watcher == followed && !w.hasAny("-wait-workers")
		return isShort && w.isBoundToWorker() && w.suffered(longOutage) && a.blames("never reached")
	}},
}

// tolerances are the differences from the local run that the manual promises. No notice excuses a missing file or line.
var tolerances = []struct {
	reason  string
	applies func(*world, finding) bool
}{
	{"live output includes that of a failed attempt", func(w *world, f finding) bool {
		return f.symptom == repeatedOutput && f.from == 0 && f.command.isLive() && w.hasFailed(f.task)
	}},
	{"-resume prints a task again that had not succeeded", func(w *world, f finding) bool {
		return f.symptom == repeatedOutput && f.from == 0 && f.command.isResumed && !slices.Contains(w.logged, f.task)
	}},
	{"-json has bounds, and counts the bytes that it cuts", func(w *world, f finding) bool {
		isCut := f.isBeyondStoredSize(f.size) || w.hasResumedFailures() && f.isBeyondStoredSize(w.bytesAfter(steps-1, f.source))
		return f.command.has("-json") && isCut && strings.Contains(f.command.stdout, f.stream+"_cut_bytes")
	}},
	{"a notice names logs -attempt where an attempt repeats the lines after a checkpoint", func(w *world, f finding) bool {
		mayHaveRival := w.hasAny("-hedge") && f.task == firstTask // that starts from a copy of a running program
		isOrderly := w.suffered(movedTask, stoppedWorker) && !w.hasFailed(f.task) && !mayHaveRival
		return w.repeatsFromCheckpoint(f) && !isOrderly && f.command.says("logs -attempt")
	}},
	{"a command that has failed leaves files with the suffix .failed", func(w *world, f finding) bool {
		hasFailed := w.excuse != "" || w.suffered(cancelAtEnd) || w.Course == retried && w.Watcher == followed
		return f.symptom == wrongFile && strings.Contains(f.path, ".failed") && hasFailed
	}},
}

func (w *world) excuseFor(a answer) string {
	if !w.struck.Load() || a.status == hasHung {
		return ""
	}

	for _, e := range excuses {
		if e.applies(w, a) {
			return e.reason
		}
	}
	return ""
}

func (w *world) toleranceFor(f finding) string {
	for _, t := range tolerances {
		if t.applies(w, f) {
			return t.reason
		}
	}
	return ""
}

func (a answer) says(texts ...string) bool {
	notices := a.notices()
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(notices, text) })
}

// blames is says for the cause of a failed task, which -q and JSON keep off standard error.
func (a answer) blames(texts ...string) bool {
	isSilent := a.has("-q") || a.has("-json") || a.has("-json-stream")
	return a.status > 0 && (isSilent || a.says(texts...))
}

func (w *world) suffered(anyOf ...disturbance) bool {
	return w.struck.Load() && slices.Contains(anyOf, w.Disturbance)
}

func (w *world) hasRestartedAgent() bool {
	return w.suffered(stoppedAgent, killedAgent, killedLeader) && w.victim == submitter
}

func (w *world) hasEndedWithAgent(a answer) bool {
	const cancelledStatus = 130

	if a.status == cancelledStatus {
		return a.has("map") && w.suffered(stoppedAgent)
	}
	return a.status == ownErrorStatus && w.hasRestartedAgent()
}

func (w *world) isDetachedInOutage() bool { return w.Watcher != followed && w.suffered(outages...) }

func (j *job) isBoundToWorker() bool { return j.onEachWorker || j.onlyWorker != "" }

func (w *world) hasFailed(task string) bool {
	return w.ledger.has(func(s start) bool { return s.task == task && errors.Is(s.err, errPlanned) })
}

// isBeyondStoredSize reports whether the bytes between the first 64 KiB and the last 960 KiB of a stream with a size are missing.
func (f finding) isBeyondStoredSize(size int) bool {
	tail := size - f.to
	keepsTail := tail <= 960*kib && tail >= 960*kib-lineBytes
	return f.symptom == missingOutput && f.from >= 64*kib-lineBytes && keepsTail
}

// repeatsFromCheckpoint reports whether output returns exactly to where an attempt has continued from a checkpoint.
func (w *world) repeatsFromCheckpoint(f finding) bool {
	return f.symptom == repeatedOutput && w.ledger.has(func(s start) bool {
		return s.task == f.task && s.savedSteps > 0 && w.bytesAfter(s.savedSteps, f.source) == f.from
	})
}

// bytesAfter returns the size of a stream after a step of its program.
func (w *world) bytesAfter(step int, stream source) int {
	lines := w.want.output[stream]
	return len(strings.Join(lines[:len(lines)*step/steps], ""))
}
