package jobflags

import (
	"cmp"
	"errors"
	"strconv"
	"time"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks"
)

// Limits says how long, how often and how many tasks may run.
type Limits struct {
	RunOptions tasks.Options // the options that flags set directly, including other groups' flags
	need       tasks.Resources

	Halt        tasks.Halt
	Pause       time.Duration
	AtOnce      int // how many tasks may run at once; 0 means no limit
	AtOnceShare int // that limit as a percentage of slots (map) or workers (submit); 0 if unset
}

// HowFlags defines the flags for retries, limits and priority.
func (o *Limits) HowFlags(f *cmdflag.Set) {
	f.Duration(&o.RunOptions.Timeout, "timeout", "stop an attempt after `DURATION` (default: no limit)")
	f.Duration(&o.RunOptions.Grace, "grace", "when stopping a task, wait `DURATION` between SIGTERM and SIGKILL. Ctrl-C sends SIGINT first, so a task that saves its work on exit must trap INT too (default: 5s)")
	f.Int(&o.RunOptions.Attempts, "attempts", "if workers are lost, start the task at most `N` times in total; with 1, a lost task is not restarted")
	f.Int(&o.RunOptions.Retry, "retry", "rerun a failed task up to `N` times")
	f.Duration(&o.RunOptions.RetryWait, "retry-wait", "wait `DURATION` before the first retry, and double the delay for each further retry")
	f.Duration(&o.RunOptions.KeepFailed, "keep-failed", "keep a failed task's directory on its worker for `DURATION`, so that you can inspect it with scagent exec; 0 turns this off")
	f.Duration(&o.RunOptions.GiveUp, "give-up", "if the only worker that may run a task is offline, wait up to `DURATION` for it to return. If the worker has failed and you did not use -detach, the default drops to 1m")
	f.Int(&o.RunOptions.Priority, "priority", "set the job's priority to `N`; tasks with a higher priority start first")
	f.Add(cmdflag.FuncValue(o.setSlots), "slots", "`N|all`: make each task occupy N of the worker's slots, or all of them; with 0, the task starts immediately, even if every slot is busy (default: 1)")
	f.Add(cmdflag.ResourcesValue{To: &o.need}, "need", "`NAME=N`: reserve this amount of a resource on the worker, such as gpu=1 or memory=8GB; the task waits until it is free (repeatable)")
	f.Text(&o.RunOptions.Name, "name", "call the job `NAME`; lists show it instead of the command, and you can use it in place of the job's ID")
}

// setSlots reads -slots.
func (o *Limits) setSlots(s string) error {
	switch n, err := strconv.ParseUint(s, 10, 31); {
	case s == "all":
		o.RunOptions.Slots = tasks.AllSlots
	case err != nil:
		return errors.New(`expected 0 or more, or "all"`)
	default:
		o.RunOptions.Slots = cmp.Or(int(n), tasks.NoSlot)
	}
	return nil
}

// PaceFlags defines -halt and -pause. what is the word for the tasks in the help text, such as
// "calls".
func (o *Limits) PaceFlags(f *cmdflag.Set, what string) {
	setHalt := func(s string) (err error) {
		o.Halt, err = tasks.ParseHalt(s)
		return err
	}

	f.Add(cmdflag.FuncValue(setHalt), "halt",
		"`now|soon,fail=N|N%`: stop starting new "+what+" after N failures. With now, running tasks are stopped; with soon, they are allowed to finish. Use success=N or done=N to count successful or finished tasks instead. N% is a percentage of all "+what+" (default: never)")
	f.Duration(&o.Pause, "pause", "after a task finishes, wait `DURATION` before starting the next one in its place; without -j, tasks run one at a time")
}

// ReuseFlag defines -reuse and -renew.
func (o *Limits) ReuseFlag(f *cmdflag.Set) {
	f.Bool(&o.RunOptions.Reuse, "reuse", "if a task has already succeeded with -reuse and the same command, environment variables and file contents, return that result instead of running it again. With -dry-run, print only the tasks that would run")
	f.Bool(&o.RunOptions.Renew, "renew", "rerun the tasks and replace their stored results, for example after a change that -reuse cannot detect. Implies -reuse")
}

// Need returns the resources of -need.
func (o *Limits) Need() string { return o.need.String() }
