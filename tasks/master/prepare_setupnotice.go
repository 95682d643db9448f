package master

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// This file tells followers about failed setups. The output comes first, and then one line for each worker.
// Outputs with the same last line count as equal, and are shown once.

// maxSetupLines is how many lines at the end of the output of a failed setup are sent as notices.
const maxSetupLines = 100

// lastLine returns the last line of the output that is not blank.
func (f *setupFailure) lastLine() string { return lastLineOf(f.output) }

func lastLineOf(output []byte) string {
	text := bytes.TrimSpace(output)
	return string(text[bytes.LastIndexAny(text, "\r\n")+1:])
}

// hasShown reports whether followers have already received this failure's output, or an output with
// the same last line.
func (env *runEnvironment) hasShown(failure *setupFailure) bool {
	return failure.shown || env.shownOutputs[failure.lastLine()]
}

func (env *runEnvironment) setShown(failure *setupFailure) {
	failure.shown = true
	env.shownOutputs[failure.lastLine()] = true
}

// differsFromOthers reports whether another worker has failed with a different error.
func (env *runEnvironment) differsFromOthers(failure *setupFailure) bool {
	for _, other := range env.failures {
		if other.text != failure.text {
			return true
		}
	}
	return false
}

// preparesOn reports whether w is preparing a task of the run.
func (env *runEnvironment) preparesOn(w *worker) bool {
	for a := range env.preparing {
		if a.worker() == w {
			return true
		}
	}
	return false
}

// noticeSetupFailure tells the followers why the worker of a gets no more tasks. If another attempt on that
// worker may still bring the output, the notice waits for it.
func (a *attempt) noticeSetupFailure(failure *setupFailure) {
	if failure.isUnsuited() {
		a.t.noticeOnlyOwnHost(failure)
		return
	}

	r := a.t.run
	w := a.worker()
	send := func() {
		why := failure.text
		if r.extra.environment.hasShown(failure) {
			why = strings.TrimSuffix(why, ": "+failure.lastLine())
		}
		r.noticeLocked("setup "+w.ID, fmt.Sprintf("%s won't get any more tasks of this job: %s", w.Info.Name, why))
	}

	if len(failure.output) == 0 && r.extra.environment.preparesOn(w) {
		r.m.after(setupOutputWait, send)
		return
	}
	send()
}

// noticeSetupOutput sends the output of a failed setup on the worker of a to the followers that want notices.
func (a *attempt) noticeSetupOutput(failure *setupFailure) {
	env := a.t.run.extra.environment
	if env.hasShown(failure) {
		return
	}

	lines := strings.Split(string(bytes.TrimRight(failure.output, "\r\n")), "\n")
	if cut := len(lines) - maxSetupLines; cut > 1 {
		lines = lines[cut-1:]
		lines[0] = fmt.Sprintf("(%d earlier lines omitted)", cut)
	}

	for f := range a.t.run.followers {
		if f.noticeTimer == nil {
			continue
		}

		for _, line := range lines {
			text := fmt.Sprintf("setup on %s: %s", a.worker().Info.Name, phrase.Clean(strings.TrimRight(line, "\r")))
			f.notices = append(f.notices, notice{text: text})
		}
		f.changed.ring()
		env.setShown(failure)
	}
}
