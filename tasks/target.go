package tasks

import (
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Target selects the workers for a task. The functions Any, All, On and Where create the common
// ones. The zero Target selects any one worker.
type Target struct {
	On      []string `json:"on,omitempty"`      // these workers, by name, ID or pattern (see NameMatches)
	All     bool     `json:"all,omitempty"`     // every available worker
	Where   string   `json:"where,omitempty"`   // the workers that match this expression (see package tasks/query)
	N       int      `json:"n,omitempty"`       // how many of the matching workers to use; 0 means all
	Percent int      `json:"percent,omitempty"` // instead of N, a percentage of the workers that match at the start
	Prefer  string   `json:"prefer,omitempty"`  // an expression; workers for which it is true or larger are chosen first
	Except  []string `json:"except,omitempty"`  // leave out these workers, by name, ID, address or pattern
	Force   bool     `json:"force,omitempty"`   // with On, use the workers even if they are set unavailable

	// Trusted leaves out workers that have only a worker token, or a certificate with the same
	// rights. The master checks the certificate of its connection to the worker. In a pool without
	// a secret, all workers are trusted.
	Trusted bool `json:"trusted,omitempty"`

	// SecretsToAnyHost lets a task with SecretEnv run on workers that have only a worker token.
	// Otherwise it does so only if On has the worker's exact name. This doesn't override Trusted, and
	// never applies to a project or a snapshot.
	SecretsToAnyHost bool `json:"secrets_to_any_host,omitempty" codec:",omitempty"`

	// Named is for scagent's own use. If it has rewritten On, as for a retry, Named keeps the names
	// that the user gave.
	Named []string `json:"-" codec:",omitempty"`
}

// Any returns a Target for any one worker, the first that has a free slot.
func Any() Target { return Target{} }

// All returns a Target for every worker that is available at the time of submission. Each of them
// runs the task.
func All() Target { return Target{All: true} }

// On returns a Target for the workers with the given names. In a Submission, each of them runs the
// task.
func On(names ...string) Target { return Target{On: names} }

// Where returns a Target for the workers that match an expression, such as `data.gpu == "a100"`
// (see package tasks/query). Calls and Func.Enqueue use any one of them, whereas a Submission runs
// the task on each.
func Where(expr string) Target { return Target{Where: expr} }

// Several reports whether t can select more than one worker. This depends only on t, not on how
// many workers match at the moment.
func (t Target) Several() bool {
	switch {
	case len(t.On) > 0:
		return len(t.On) > 1 || IsNamePattern(t.On[0])
	case t.N > 0:
		return t.N > 1
	}
	return t.All || t.Where != "" || t.Percent > 0
}

// One reports whether t selects a single worker, and leaves the choice among the matching workers
// to scagent.
func (t Target) One() bool {
	if len(t.On) > 0 || t.All || t.Percent != 0 {
		return false
	}
	return t.N == 1 || t.N == 0 && t.Where == ""
}

// Validate returns an error that wraps ErrBadTarget if fields of t are out of range or contradict
// each other.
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

// Options control how the tasks of a Submission or a batch are delivered. Start from
// DefaultOptions, because the zero Options are invalid. For function calls, use CallOptions or
// JobOptions instead.
type Options struct {
	// Name is the job's name in lists, as one line of at most MaxLineBytes. Default: none, so lists
	// show the command.
	Name string
	// Command is the command that lists show for a batch, as it was typed, with placeholders such
	// as {} (see Task.TypedLine). Default: the command of the first task.
	Command string `codec:",omitempty"`
	// Timeout limits the duration of each attempt. Default: 0, which means no limit.
	Timeout time.Duration
	// Attempts is how many times the task may be started in all if its workers are lost, from 1 to
	// 1000. With 1, it isn't restarted. Default: 3.
	Attempts int
	// Retry is how many more times a task is run after it ran and failed, up to 1000. Default: 0.
	Retry int
	// RetryWait is the delay before the first retry. It doubles with each further retry, up to 5
	// minutes, and a random amount is added. With 0, the first retry starts at once, and later ones
	// after a random delay, whose maximum doubles from 100ms up to 30s. Default: 100ms.
	RetryWait time.Duration
	// Priority orders the queued tasks, from -32768 to 32767. Higher values start first. At equal
	// priority, owners share the slots, and each owner's jobs take turns. Default: 0.
	Priority int
	// Slots is how many of the worker's slots the task occupies, or NoSlot or AllSlots. Default: 1.
	Slots int
	// Need lists the worker's resources that the task reserves, such as "gpu=1,memory=8GB".
	// Default: none.
	Need string `codec:",omitempty"`
	// WaitWorkers is how long to wait for a worker that matches the target. Default: 10s.
	WaitWorkers time.Duration
	// Expect is the minimum number of workers that must match. If there are fewer, the submission
	// fails. Default: 0, so one is enough.
	Expect int
	// GiveUp is how long a task that only one particular worker may run waits while that worker is
	// down. It applies if the task was already sent to the worker, or is Detached. Other tasks wait
	// for WaitWorkers.
	//
	// Default: 0, which means DefaultGiveUp (10 minutes). If a client is following the job and the
	// task isn't Detached, the default for a worker that has failed is one minute.
	GiveUp time.Duration
	// ExpectAll makes the submission fail if a worker that would match is listed as failed, or has
	// left within the last 10 minutes. Default: false.
	ExpectAll bool
	// Detached marks a background job, whose submitter doesn't wait for it to start. Its attempts
	// keep running to their end even while the submitting agent is down. Default: false.
	Detached bool
	// Ephemeral keeps the tasks only in memory, and forgets them when they have ended. It can't be
	// combined with Start, Key, Limits or KeepFailed. Default: false.
	Ephemeral bool
	// Durable stores the tasks of a batch on disk, like those of a Submission. If the batch is also
	// Detached, its tasks start when it is sealed, and continue after a restart of the agent.
	// Default: false.
	Durable bool
	// Unmatched accepts a submission even if no worker matches yet, unless it names or expects
	// particular workers. The job then waits, and fails if no worker has matched after WaitWorkers.
	// Default: false.
	Unmatched bool
	// Start delays the job, or repeats it on a schedule. Default: nil, so it starts at once.
	Start *Start `codec:",omitempty"`
	// Pace limits how many of the job's tasks run at once, or stops the job early. Default: nil, so
	// tasks start whenever slots are free.
	Pace *Pace `codec:",omitempty"`
	// Limits lists the limits that the job shares with other jobs, such as "api=5,mail=10/1s" (see
	// Limit and FormatLimits). Use them with Func.Enqueue or Jobs.Submit, because Func.Call,
	// Agent.Submit and Agent.OpenBatch reject them. Default: none.
	Limits string `codec:",omitempty"`
	// Key makes the job unique, and has at most MaxLineBytes. If a job with the same key is
	// waiting, running, or has succeeded and is still stored, a submission returns that job and
	// ErrDuplicate. Default: none.
	Key string `codec:",omitempty"`
	// Grace is the time between SIGTERM and SIGKILL when a process is stopped. The worker may cap
	// it. Default: 0, which means the worker's setting, normally 5s.
	Grace time.Duration `codec:",omitempty"`
	// KeepFailed is how long the worker keeps the directory of a failed task, for inspection with
	// `scagent exec`. The directory counts as cached data, so it may be removed earlier. Default:
	// 0, so it is removed at once.
	KeepFailed time.Duration `codec:",omitempty"`
	// From is set only by scagent. It is the ID of the node that handed the job to the keepers.
	From string `codec:",omitempty"`
	// Owner identifies the submitter, as USER@HOST. Slots are shared between owners (see Priority).
	// It is only a label, and grants no rights. Default: the user of the agent's process, and the
	// agent's name.
	Owner string `codec:",omitempty"`
	// ClientHalt is a condition on which the client itself halts a batch. Some stored jobs have it
	// instead of Pace. The agent doesn't enforce it, but learns from it that the batch may be a
	// search.
	ClientHalt *Halt `codec:",omitempty"`
	// Sources is set only by scagent. It records where the job's files are on the submitter's
	// host, so that a retry can report which of them have changed.
	Sources string `codec:",omitempty"`
	// Packing is set only by scagent. It records how the client packed the job's directories, so
	// that a retry can leave out the same files. Agents do not interpret it.
	Packing string `codec:",omitempty"`
	// Round is set only by scagent. It marks the run as a retry of an earlier job.
	Round *Round `codec:",omitempty"`
	// Hedge speeds up the end of a batch by using idle slots. If a task has taken three times the
	// median time, or its worker is silent, it gets a second attempt on another worker, and the
	// first success counts. Attempts must be above 1. Default: false.
	Hedge bool `codec:",omitempty"`

	// Reuse skips a task if an equal task with this option has succeeded before, and returns the
	// earlier result. Results are kept as long as the agent has space. Tasks are equal if they have
	// the same command, variables and input contents; see docs/reference/files.md. Default: false.
	Reuse bool `codec:",omitempty"`
	// Renew discards the result that Reuse would return, so that the task runs and its new result
	// is kept instead. It requires Reuse. Default: false.
	Renew bool `codec:",omitempty"`
	// Ordered asks clients to print the output of a batch in the order of its tasks. It does not
	// affect how the tasks run. Default: false.
	Ordered bool `codec:",omitempty"`
	// Rejoinable is for clients of the HTTP API, such as `scagent map`. It lets a Durable batch
	// that isn't Detached continue after a restart of the agent, if its client reconnects.
	Rejoinable bool `codec:",omitempty"`
	// Detachable is for clients of the HTTP API, such as `scagent map`. It says that the client of
	// a Rejoinable batch will send all its remaining tasks on request, so that Change.Detach works.
	Detachable bool `codec:",omitempty"`
	// Joblog is set only by `scagent map`. It is a name shared by all batches that write the same
	// job log.
	Joblog string `codec:",omitempty"`
	// Resumes is set only by `scagent map`. It makes tasks continue from the checkpoints of equal
	// tasks in earlier batches with the same Joblog. Without it, those checkpoints no longer apply.
	Resumes bool `codec:",omitempty"`

	// FirstHost is set only by scagent. If the host in Owner has been renamed, it is the host's
	// original name, so that earlier results and checkpoints can still be found.
	FirstHost string `codec:",omitempty"`

	// Syntax is set only by scagent. It records the placeholder syntax that `scagent map` used for
	// a batch, so that a retry parses the command the same way. It is the text of a
	// replacement.Syntax. Default: braces.
	Syntax string `codec:",omitempty"`
	// Request is set only by scagent. It is a random string that lets an agent safely repeat a
	// submission to the keepers.
	Request string `codec:",omitempty"`
}

// DetachedWait is how long a background job waits for a matching worker by default. It applies to
// Func.Enqueue, agent.Jobs, and the flag -detach of `scagent submit` and `scagent map`.
const DetachedWait = 7 * 24 * time.Hour

// DefaultAttempts is the default of Options.Attempts.
const DefaultAttempts = 3

// DefaultGiveUp is the default of Options.GiveUp.
const DefaultGiveUp = 10 * time.Minute

// DefaultOptions returns the Options to start from: 3 attempts, 1 slot, a RetryWait of 100ms and a
// WaitWorkers of 10s. They are also the defaults of `scagent submit`.
func DefaultOptions() Options {
	return Options{
		Attempts:    DefaultAttempts,
		Slots:       1,
		RetryWait:   100 * time.Millisecond,
		WaitWorkers: 10 * time.Second,
	}
}

// AtMostOnce reports whether Attempts is 1, so that the task isn't restarted if its worker is lost.
func (o Options) AtMostOnce() bool { return o.Attempts == 1 }

// Validate returns an error that wraps ErrBadOptions if an option is out of range, or conflicts
// with another one.
func (o Options) Validate() error {
	if _, err := ParseResources(o.Need); err != nil {
		return fmt.Errorf("%w: need %.80q: %w", ErrBadOptions, o.Need, err)
	}
	if _, err := ParseLimits(o.Limits); err != nil {
		return fmt.Errorf("%w: limits %.80q: %w", ErrBadOptions, o.Limits, err)
	}

	switch {
	case o.Name != phrase.Line(o.Name):
		return fmt.Errorf("%w: name is %.80q, expected one line of at most %d bytes, without leading, trailing or double spaces", ErrBadOptions, o.Name, MaxLineBytes)
	case o.Command != phrase.Line(o.Command):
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

// Submission is a request to run a task, for agent.Agent.Submit. It creates a job with a single
// task, or with one task for each worker that the Target selects.
type Submission struct {
	// Task is what to run.
	Task Task
	// Target selects the workers. Default: any one worker.
	Target Target
	// Options must be set, starting from DefaultOptions.
	Options Options

	// Needs lists the interpreters that a worker must have, such as "python3". The agent
	// adds the interpreter of a File task by itself.
	Needs []string

	// Deadline is the time after which the result is no longer useful. The task's context gets this
	// deadline, and the task is stopped then. Default: no deadline.
	Deadline time.Time

	// WaitAtMost limits how long this call of Submit waits for workers, if it is shorter than
	// Options.WaitWorkers. It is for callers that will submit again. Default: 0, which means no
	// extra limit.
	WaitAtMost time.Duration
}

// Validate checks the task, the target and the options, and whether they fit together. The error
// wraps ErrBadTask, ErrBadTarget or ErrBadOptions.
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
