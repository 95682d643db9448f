package tasks

import (
	"fmt"
	"slices"
	"time"
)

// Target selects the workers for a task. The zero Target is any one worker.
type Target struct {
	On      []string `json:"on,omitempty"`      // these workers, by name or id, or by a pattern, see NameMatches
	All     bool     `json:"all,omitempty"`     // every available worker
	Where   string   `json:"where,omitempty"`   // workers that match an expression, see package query
	N       int      `json:"n,omitempty"`       // the number of matching workers to use; 0: all
	Percent int      `json:"percent,omitempty"` // in place of N: a share of the matching workers, which are chosen at the start
	Prefer  string   `json:"prefer,omitempty"`  // an expression: prefers workers for which it is true, or a larger number
	Except  []string `json:"except,omitempty"`  // excludes these workers, by name or id
	Force   bool     `json:"force,omitempty"`   // with On: also workers that are set unavailable

	// Trusted excludes workers that have only a worker token, or a certificate with the same rights. The master judges
	// a worker by the certificate of its link. In a pool without a secret, all workers are trusted.
	Trusted bool `json:"trusted,omitempty"`
}

// Any is the target of one worker, the first that has room.
func Any() Target { return Target{} }

// All is the target of every available worker, as known at submission.
func All() Target { return Target{All: true} }

// On is the target of the named workers.
func On(names ...string) Target { return Target{On: names} }

// Where is the target of every worker that matches the expression. Func.Call and Func.Enqueue use any one of them.
func Where(expr string) Target { return Target{Where: expr} }

// Several reports whether the target can be several workers. That depends on the
// target alone, and not on the number of workers that match.
func (t Target) Several() bool {
	switch {
	case len(t.On) > 0:
		return len(t.On) > 1 || IsNamePattern(t.On[0])
	case t.N > 0:
		return t.N > 1
	}
	return t.All || t.Where != "" || t.Percent > 0
}

// One reports whether the target is any one of the workers that match.
func (t Target) One() bool {
	if len(t.On) > 0 || t.All || t.Percent != 0 {
		return false
	}
	return t.N == 1 || t.N == 0 && t.Where == ""
}

// Validate returns an error if fields of t contradict each other.
func (t Target) Validate() error {
	hasNumber := t.N > 0 || t.Percent > 0
	shareInRange := t.Percent >= 0 && t.Percent <= 100

	switch {
	case t.All && (len(t.On) > 0 || t.Where != ""):
		return fmt.Errorf("%w: -all can't be combined with -on or -where", ErrBadTarget)
	case len(t.On) > 0 && (t.Where != "" || hasNumber):
		return fmt.Errorf("%w: -on can't be combined with -where or -n, because it already names the workers", ErrBadTarget)
	case t.N < 0:
		return fmt.Errorf("%w: n is %d, expected at least 1, or 0 for every match", ErrBadTarget, t.N)
	case !shareInRange || t.Percent > 0 && t.N > 0:
		return fmt.Errorf("%w: the percentage is %d%%, expected 1 to 100, without n", ErrBadTarget, t.Percent)
	case t.Force && len(t.On) == 0:
		return fmt.Errorf("%w: -force works only for named workers; hint: add -on", ErrBadTarget)
	case slices.Contains(t.On, ""):
		return fmt.Errorf("%w: on has an empty name", ErrBadTarget)
	}
	return nil
}

// Options control the delivery of a task. Start from DefaultOptions.
type Options struct {
	// Name is the name of the run in lists, which otherwise show its command line. Default: none.
	Name string
	// Command is the command of a batch as it was typed, with its replacement strings; see Task.TypedLine. Lists show it.
	// Default: the command of the first task.
	Command string `codec:",omitempty"`
	// Timeout bounds the duration of one attempt; 0 is no bound.
	Timeout time.Duration
	// Attempts is the maximum number of times that the task is started when workers are
	// lost. With 1 it runs at most once. Default: 3.
	Attempts int
	// Retry is how often a task that ran and failed is run again. Default: 0.
	Retry int
	// RetryWait is the delay before the first of these runs. It doubles with each, and a
	// random part is added. With 0 there is almost no delay. Default: 100ms.
	RetryWait time.Duration
	// Priority orders queued tasks, larger first. With equal priority, owners share the slots, and their runs take turns. Default: 0.
	Priority int
	// Slots is the number of a worker's slots that the task holds, or NoSlot or AllSlots. Default: 1.
	Slots int
	// Need is what the task holds of a worker's resources, such as "gpu=1,memory=8GB". Default: nothing.
	Need string `codec:",omitempty"`
	// WaitWorkers is how long to wait for the first worker that matches. Default: 10s.
	WaitWorkers time.Duration
	// Expect is the minimum number of workers; fewer is an error. 0: one is enough.
	Expect int
	// GiveUp bounds the wait for a worker that is away. It applies to a task that only this worker may
	// run, if the task was sent to it before or is Detached. Other tasks wait for WaitWorkers.
	// 0: DefaultGiveUp, or a minute for a worker that failed while a client follows the run, unless the task is
	// Detached.
	GiveUp time.Duration
	// ExpectAll makes it an error if a worker that would match is listed as failed, or has left
	// within the last 10 minutes.
	ExpectAll bool
	// Detached says that the submitter does not wait for the task to start. Its attempts run to their end while the
	// submitting agent is away.
	Detached bool
	// Ephemeral tasks are deleted when they have ended.
	Ephemeral bool
	// Durable has the agent keep the tasks of a batch on disk, as it keeps those of a submission. If the batch is also
	// Detached, its tasks start when it is sealed, and continue after a restart of the agent.
	Durable bool
	// Unmatched accepts a submission while no worker matches, unless it names or expects workers. The run waits, and
	// fails if none has matched after WaitWorkers.
	Unmatched bool
	// Start delays the job, or repeats it. Default: nil, it starts at once.
	Start *Start `codec:",omitempty"`
	// Pace limits how many tasks of the run go on at once. Default: nil, as many as workers have room for.
	Pace *Pace `codec:",omitempty"`
	// Limits has the limits that the job shares with other jobs, such as "api=5,mail=10/1s"; see Limit and FormatLimits.
	// Use them with Func.Enqueue or Jobs.Submit: Func.Call, Agent.Submit and Agent.OpenBatch reject them. Default: none.
	Limits string `codec:",omitempty"`
	// Key makes the job unique. While a job with the same key waits or runs, and after its success until it is removed,
	// a submission returns that job and ErrDuplicate. Default: none.
	Key string `codec:",omitempty"`
	// Grace is the time between SIGTERM and SIGKILL when a process is stopped. The worker may cap it. 0: that of the worker, 5s.
	Grace time.Duration `codec:",omitempty"`
	// KeepFailed is how long the worker keeps the directory of a failed task, for scagent exec. The directory counts
	// as a cache, so it may go earlier. Default: 0, it is removed at once.
	KeepFailed time.Duration `codec:",omitempty"`
	// From is the id of the node that has handed the job to the keepers. Agents set it.
	From string `codec:",omitempty"`
	// Owner names the submitter as USER@HOST. Owners share the slots, see Priority. It is a label, and grants no rights.
	// Default: the user of the agent's process, and the name of the agent.
	Owner string `codec:",omitempty"`
	// ClientHalt is the condition on which the client of a batch halts it. The agent does not halt the batch, and only
	// learns that it may be a search. The map of release 4 sets it; other clients use Pace. Default: none.
	ClientHalt *Halt `codec:",omitempty"`
	// Sources is the text of the Sources of the job, so that a retry can say which files have changed. Default: none.
	Sources string `codec:",omitempty"`
	// Packing says how the client has packed the directories of the job, so that a retry can leave out the same files. Agents
	// do not interpret the text. Default: none.
	Packing string `codec:",omitempty"`
	// Round makes the run a retry of an earlier job. Agents set it.
	Round *Round `codec:",omitempty"`
	// Hedge uses the slots that are idle at the end of a batch. A task that has taken three times the median, or whose
	// worker is silent, gets a second attempt on another worker, and the first success counts. Attempts must be above 1.
	Hedge bool `codec:",omitempty"`

	// Reuse gives a task the result of an equal one that has succeeded with this option, as long as the agent has room for it.
	// Tasks are equal if they get the same command, variables and contents; see docs/reference/files.md.
	Reuse bool `codec:",omitempty"`
	// Renew, which needs Reuse, removes that earlier result. So the task runs, and its success is kept instead.
	Renew bool `codec:",omitempty"`
	// Ordered asks clients to show the outputs of a batch in the order of its tasks. It does not affect the tasks.
	Ordered bool `codec:",omitempty"`
	// Rejoinable lets a durable batch that is not detached continue after a restart of the agent, if its client returns.
	Rejoinable bool `codec:",omitempty"`
	// Detachable says that the client of a rejoinable batch sends the rest of its tasks on request, see Change.Detach.
	Detachable bool `codec:",omitempty"`
	// Joblog is a name that the batches with one joblog share. With Resumes, tasks continue from the checkpoints of equal tasks
	// in those batches. Without it, the joblog begins anew.
	Joblog  string `codec:",omitempty"`
	Resumes bool   `codec:",omitempty"`

	// FirstHost is the first name of the host of Owner, if that has another name now. Agents set it, so that results and
	// checkpoints keep their keys.
	FirstHost string `codec:",omitempty"`

	// Syntax says how scagent map has read the replacement strings of a batch, so that a retry reads its command alike. It is
	// the text of a replacement.Syntax. Default: braces.
	Syntax string `codec:",omitempty"`
	// Request is a random text with which an agent can repeat a submission to the keepers. Programs leave it empty.
	Request string `codec:",omitempty"`
}

// MaxPackingBytes limits Options.Packing and Options.Syntax.
const MaxPackingBytes = 4 << 10

// DetachedWait is how long detached tasks of scagent submit and map wait for a first worker.
const DetachedWait = 7 * 24 * time.Hour

// DefaultAttempts is the default of Options.Attempts.
const DefaultAttempts = 3

// DefaultGiveUp is the default of Options.GiveUp.
const DefaultGiveUp = 10 * time.Minute

// DefaultOptions returns the options of a submission without flags.
func DefaultOptions() Options {
	return Options{
		Attempts:    DefaultAttempts,
		Slots:       1,
		RetryWait:   100 * time.Millisecond,
		WaitWorkers: 10 * time.Second,
	}
}

// Search returns the condition of a run that halts after a number of successes, or nil for other runs.
func (o Options) Search() *Halt {
	halt := o.ClientHalt
	if o.Pace != nil && o.Pace.Halt.What != "" {
		halt = &o.Pace.Halt
	}

	if halt == nil || halt.What != "success" {
		return nil
	}
	return halt
}

// AtMostOnce reports whether the task must never be started twice.
func (o Options) AtMostOnce() bool { return o.Attempts == 1 }

// Validate returns an error if an option is out of range.
func (o Options) Validate() error {
	if _, err := ParseResources(o.Need); err != nil {
		return fmt.Errorf("%w: need %.80q: %w", ErrBadOptions, o.Need, err)
	}
	if _, err := ParseLimits(o.Limits); err != nil {
		return fmt.Errorf("%w: limits %.80q: %w", ErrBadOptions, o.Limits, err)
	}

	switch {
	case o.Name != Line(o.Name):
		return fmt.Errorf("%w: name is %.80q, expected one line of at most %d bytes, without leading, trailing or double spaces", ErrBadOptions, o.Name, MaxLineBytes)
	case o.Command != Line(o.Command):
		return fmt.Errorf("%w: command is %.80q, expected one line of at most %d bytes, without leading, trailing or double spaces", ErrBadOptions, o.Command, MaxLineBytes)
	case !isOwner(o.Owner):
		return fmt.Errorf("%w: owner is %.80q, expected USER@HOST, one line of at most %d bytes", ErrBadOptions, o.Owner, MaxLineBytes)
	case o.Renew && !o.Reuse:
		return fmt.Errorf("%w: renew needs reuse", ErrBadOptions)
	case o.Timeout < 0:
		return fmt.Errorf("%w: timeout is %v, expected 0 (none) or more", ErrBadOptions, o.Timeout)
	case o.Attempts < 1 || o.Attempts > 1000:
		return fmt.Errorf("%w: attempts is %d, expected 1 to 1000", ErrBadOptions, o.Attempts)
	case o.Hedge && o.AtMostOnce():
		return fmt.Errorf("%w: hedge needs at least 2 attempts, because it starts a task twice", ErrBadOptions)
	case o.Retry < 0 || o.Retry > 1000:
		return fmt.Errorf("%w: retry is %d, expected 0 to 1000", ErrBadOptions, o.Retry)
	case o.Slots < AllSlots || o.Slots == 0 || o.Slots > 1<<16:
		return fmt.Errorf("%w: slots is %d; want 1 to 65536", ErrBadOptions, o.Slots)
	case o.WaitWorkers < 0:
		return fmt.Errorf("%w: wait-workers is %v, expected 0 or more", ErrBadOptions, o.WaitWorkers)
	case o.GiveUp < 0:
		return fmt.Errorf("%w: give-up is %v, expected 0 or more", ErrBadOptions, o.GiveUp)
	case o.Expect < 0:
		return fmt.Errorf("%w: expect is %d, expected 0 or more", ErrBadOptions, o.Expect)
	case o.RetryWait < 0 || o.RetryWait > 24*time.Hour:
		return fmt.Errorf("%w: retry-wait is %v, expected 0 to 24h", ErrBadOptions, o.RetryWait)
	case o.Grace < 0:
		return fmt.Errorf("%w: grace is %v, expected 0 or more", ErrBadOptions, o.Grace)
	case o.KeepFailed < 0:
		return fmt.Errorf("%w: keep-failed is %v, expected 0 or more", ErrBadOptions, o.KeepFailed)
	case o.KeepFailed > 0 && o.Ephemeral:
		return fmt.Errorf("%w: an ephemeral task can't use keep-failed, because it is forgotten when it ends", ErrBadOptions)
	case len(o.Key) > MaxLineBytes:
		return fmt.Errorf("%w: key has %d bytes, expected at most %d", ErrBadOptions, len(o.Key), MaxLineBytes)
	case o.Pace != nil && o.Pace.hasNegativeField():
		return fmt.Errorf("%w: the limit on concurrent tasks and the delay between them can't be negative", ErrBadOptions)
	case o.Ephemeral && (o.Start != nil || o.Key != ""):
		return fmt.Errorf("%w: an ephemeral task can't have a start condition or a key", ErrBadOptions)
	case o.Ephemeral && o.Limits != "":
		return fmt.Errorf("%w: an ephemeral task can't have a limit, which needs a stored job", ErrBadOptions)
	case o.Priority < -1<<15 || o.Priority >= 1<<15:
		return fmt.Errorf("%w: priority is %d, expected -32768 to 32767", ErrBadOptions, o.Priority)
	}
	return nil
}

// Submission is a request to run a task. It becomes a run of one task, or of one
// task for each worker.
type Submission struct {
	Task    Task
	Target  Target
	Options Options

	// Needs are the names of interpreters that a worker must have, as in
	// Worker.Interpreters.
	Needs []string

	// Deadline is the time after which the result is of no use. The context of the task has the
	// same deadline, and the task is stopped then. Zero: no deadline.
	Deadline time.Time

	// WaitAtMost bounds the wait for workers in this call, if it is shorter than
	// Options.WaitWorkers. Callers that submit again use it. 0: no bound.
	WaitAtMost time.Duration
}

// Validate checks the task, the target and the options.
func (s *Submission) Validate() error {
	if s.Task.Draft != nil {
		return fmt.Errorf("%w: only a batch takes a draft; hint: send the task with its files", ErrBadTask)
	}
	if err := s.checkTerminal(); err != nil {
		return err
	}

	if err := s.Task.Validate(); err != nil {
		return err
	}
	if err := s.Task.CheckNeed(s.Options.Need); err != nil {
		return err
	}
	if err := s.Task.CheckKeepFailed(&s.Options); err != nil {
		return err
	}
	if err := s.CheckProject(); err != nil {
		return err
	}
	if err := s.Task.CheckTemp(&s.Options); err != nil {
		return err
	}
	if err := s.Target.Validate(); err != nil {
		return err
	}
	return s.Options.Validate()
}
