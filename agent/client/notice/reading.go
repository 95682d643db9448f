package notice

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// reading collects the notices of one task.
type reading struct {
	Context
	task  *api.TaskStatus
	cause tasks.Cause

	notices []Notice
}

// add adds a notice that is shown only once for the whole job.
func (r *reading) add(code Code, format string, a ...any) { r.addAbout("", code, format, a...) }

// addAbout adds a notice that is shown once for each topic in the job.
func (r *reading) addAbout(topic string, code Code, format string, a ...any) {
	r.notices = append(r.notices, Notice{Code: code, Text: fmt.Sprintf(format, a...), topic: topic})
}

// addOwn adds a notice that is shown for every task that has it.
func (r *reading) addOwn(code Code, name, text string) {
	r.notices = append(r.notices, Notice{Code: code, Text: name + ": " + text, isOfItself: true})
}

// joinedOutputText is shown in place of oldtext.JoinedOutput.
const joinedOutputText = "it resumed from a checkpoint, so lines that it printed again appear twice; " +
	"note: any output that it hadn't flushed at the checkpoint is missing"

// readRemarks adds notices for the remarks that agents have already put into words.
func (r *reading) readRemarks() {
	t, cause := r.task, &r.cause

	if cause.Omission != "" {
		r.addOwn(Omission, "task "+t.ID.Short(), strings.Replace(cause.Omission, oldtext.JoinedOutput, joinedOutputText, 1))
	}
	if cause.Is(tasks.CauseResultsLost) && r.OmitsFailures {
		r.addOwn(ResultsLost, "task "+t.ID.Short(), t.Error)
	}
	if cause.SetupWarning != "" {
		r.add(SetupWarning, "%s", cause.SetupWarning)
	}

	rest := strings.TrimPrefix(strings.TrimSuffix(t.Notice, t.Cause.OrZero().SetupWarning), cause.Omission)
	switch rest = strings.Trim(rest, "; "); {
	case rest == "":
	case cause.Is(tasks.CauseLeftProcesses):
		r.add(LeftProcesses, "%s: %s", r.Name, rest)
	case r.IsCall:
		r.addAbout(rest, LeftOut, "%s: %s", r.Name, rest)
	default:
		r.addOwn(LeftOut, r.Name, rest)
	}

	if cause.NotReusable != "" {
		r.add(NotReusable, "a result wasn't saved for -reuse, because %s", cause.NotReusable)
	}
}

// readFiles adds notices that explain why output files weren't downloaded, or are incomplete.
func (r *reading) readFiles() {
	cause := &r.cause

	if name := cause.UnfinishedFile; name != "" {
		r.addAbout(name, UnfinishedFile, "%s may be incomplete: a background process still had it open when the task ended, and was killed; "+
			"hint: to let background processes finish, end your command or script with: wait", shownFile(name))
	}

	switch {
	case cause.DiscardedFile != "":
		r.readDiscardedFile(cause.DiscardedFile)
	case cause.StrayFile != "":
		r.readStrayFile(phrase.Shorten(cause.StrayFile, 200))
	case cause.MissingOutputDir != "":
		r.add(MissingOutputDir, "the directory %s doesn't exist on the worker; hint: create it with mkdir -p in your command, or add -relative to create the parents of each -out",
			shownFile(cause.MissingOutputDir))
	}
}

func (r *reading) readDiscardedFile(name string) {
	advice := "to get such files, submit the job with -project, or name them with -out"
	if r.HowToKeep != nil {
		advice = r.HowToKeep(name)
	}

	if r.IsCall {
		r.add(DiscardedFile, "%s wrote %s, which was discarded; hint: %s", r.Name, name, advice)
		return
	}
	r.add(DiscardedFile, "the job wrote %s, but it wasn't downloaded; hint: %s", shownFile(name), advice)
}

func (r *reading) readStrayFile(name string) {
	advice := "write it inside the project"
	if r.IsCall {
		r.add(StrayFile, "%s wrote %s, which is outside the project and was discarded; hint: %s", r.Name, name, advice)
		return
	}

	if strings.HasPrefix(name, "../") {
		advice += ", or upload a parent directory with -project-root"
	}
	if strings.HasPrefix(name, "~/") { // only the task writes to its home directory
		r.add(StrayFile, "the job wrote %s on %s, which is outside the project and wasn't downloaded; hint: %s", name, r.task.Worker, advice)
		return
	}

	// The worker only sees that the file has changed. Any program of the same user may have done that.
	r.add(StrayFile, "%s changed on %s while the job ran, and wasn't downloaded because it is outside the project; hint: if it is a result, %s",
		name, r.task.Worker, advice)
}

func shownFile(name string) string { return tasks.QuoteWord(phrase.Shorten(name, 200)) }
