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
	RunOptions tasks.Options // the options that flags set directly, also flags of other groups
	need       tasks.Resources

	Halt        tasks.Halt
	Pause       time.Duration
	AtOnce      int // tasks that may run at the same time; 0: no limit
	AtOnceShare int // the same in percent of the slots for map, and of the workers for submit; 0: not given
}

// HowFlags defines the flags for retries, limits and priority.
func (o *Limits) HowFlags(f *cmdflag.Set) {
	f.Duration(&o.RunOptions.Timeout, "timeout", "stop an attempt after `DURATION` (default: no limit)")
	f.Duration(&o.RunOptions.Grace, "grace", "when a task is stopped, wait `DURATION` between SIGTERM and SIGKILL. ^C sends SIGINT first, so a task that saves must trap INT too (default: 5s)")
	f.Int(&o.RunOptions.Attempts, "attempts", "start the task at most `N` times if workers are lost; with 1, a lost task is not started again")
	f.Int(&o.RunOptions.Retry, "retry", "run a failed task again, up to `N` times")
	f.Duration(&o.RunOptions.RetryWait, "retry-wait", "wait `DURATION` before the first retry, twice as long before the next, and so on")
	f.Duration(&o.RunOptions.KeepFailed, "keep-failed", "keep the directory of a failed task on its worker for `DURATION`, to enter it with scagent exec; 0 keeps none")
	f.Duration(&o.RunOptions.GiveUp, "give-up", "wait up to `DURATION` for a worker that is away, if no other may run the task; without -detach, the default for a failed worker is 1m")
	f.Int(&o.RunOptions.Priority, "priority", "start tasks with a larger `N` first")
	f.Add(cmdflag.FuncValue(o.setSlots), "slots", "`N|all`: use N slots of the worker, or all of them; with 0 the task starts at once, even if all slots are busy (default: 1)")
	f.Add(cmdflag.ResourcesValue{To: &o.need}, "need", "`NAME=N`: wait for this amount of a worker's resource and hold it, such as gpu=1 or memory=8GB (repeatable)")
	f.Text(&o.RunOptions.Name, "name", "show `NAME` in lists instead of the command; your commands also accept it as the id of the job")
}

// setSlots reads -slots.
func (o *Limits) setSlots(s string) error {
	switch n, err := strconv.ParseUint(s, 10, 31); {
	case s == "all":
		o.RunOptions.Slots = tasks.AllSlots
	case err != nil:
		return errors.New("want a number from 0, or all")
	default:
		o.RunOptions.Slots = cmp.Or(int(n), tasks.NoSlot)
	}
	return nil
}

// PaceFlags defines -halt and -pause. what names the tasks.
func (o *Limits) PaceFlags(f *cmdflag.Set, what string) {
	setHalt := func(s string) (err error) {
		o.Halt, err = tasks.ParseHalt(s)
		return err
	}

	f.Add(cmdflag.FuncValue(setHalt), "halt",
		"`now|soon,fail=N|N%`: start no more "+what+" after N failures. With now, running tasks are stopped; with soon, they may end. success=N and done=N count successful and ended tasks instead. N% is a share of all "+what+" (default: never)")
	f.Duration(&o.Pause, "pause", "wait `DURATION` after the end of a task before the next starts in its place; without -j, one task runs at a time")
}

// ReuseFlag defines -reuse and -renew.
func (o *Limits) ReuseFlag(f *cmdflag.Set) {
	f.Bool(&o.RunOptions.Reuse, "reuse", "deliver the earlier result of a task that has succeeded with -reuse, and with the same command, variables and file contents. -dry-run then prints only what would run")
	f.Bool(&o.RunOptions.Renew, "renew", "run the tasks, and replace their results for -reuse, as after a change that it cannot see. Implies -reuse")
}

// Need returns the resources of -need.
func (o *Limits) Need() string { return o.need.String() }
