package life

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

const agentStoppedText = "its worker's agent was stopped"

// AfterStop returns the verdict for an attempt whose worker's agent shut down without sending a
// result. It is only for tasks that may run again.
func AfterStop(f Facts) Verdict {
	return interruption(&tasks.Outcome{Code: tasks.Lost, Text: agentStoppedText}, f)
}

func interruption(o *tasks.Outcome, f Facts) Verdict {
	v := Verdict{Reason: Interrupted, Uncounted: !f.awaitsGrant()}
	if f.Step >= schedule.Started {
		v.Outcome = o
	}
	return v
}

// AfterLoss returns the verdict for an attempt that may have started but will never report a
// result.
func AfterLoss(cause error, f Facts) Verdict {
	if o := finalLoss(f); o != nil {
		return Verdict{Reason: Lost, Outcome: o, Next: End}
	}

	return Verdict{
		Reason:    Lost,
		Outcome:   &tasks.Outcome{Code: tasks.Lost, Text: cause.Error()},
		Uncounted: f.SavedCheckpoint,
		Delay:     Backoff(f.Losses),
	}
}

// finalLoss returns the task's final outcome if losing this attempt ends the task. It returns nil
// if the task goes on.
func finalLoss(f Facts) *tasks.Outcome {
	switch {
	case f.HasRivals:
		return nil
	case f.Stopping:
		text := fmt.Sprintf("cancelled, and worker %q was lost before the task had stopped", f.Worker)
		return &tasks.Outcome{Code: tasks.Cancelled, Text: text}
	case f.Deaths >= MaxDeaths:
		text := fmt.Sprintf("%d workers died while running it, most recently %q", f.Deaths, f.Worker)
		return &tasks.Outcome{Code: tasks.Poison, Text: text}
	case f.HasAttemptsLeft:
		return nil
	}

	text := fmt.Sprintf("worker %q was lost while running the task", f.Worker)
	if f.Step < schedule.Started {
		text = fmt.Sprintf("worker %q was lost, so the task may or may not have run", f.Worker)
	}
	if f.Starts > 1 {
		text += fmt.Sprintf(" (attempt %d of %d)", f.Starts, f.Options.Attempts)
	}
	return &tasks.Outcome{Code: tasks.Lost, Text: text}
}

// Abandon returns a verdict that ends the task with o, an outcome that the master produced itself.
// If other attempts are open, only this attempt ends.
func Abandon(o *tasks.Outcome, f Facts) Verdict {
	if f.HasRivals {
		return Verdict{Reason: Abandoned, Outcome: o}
	}
	return Verdict{Reason: Abandoned, Outcome: o, Next: End}
}
