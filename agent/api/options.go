package api

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// maxSeconds limits the durations in options to about 30 years.
const maxSeconds = 1e9

// OptionsSpec is the JSON form of tasks.Options. Absent fields take their defaults.
type OptionsSpec struct {
	TimeoutSeconds     float64          `json:"timeout_seconds,omitempty"`
	Attempts           *int             `json:"attempts,omitempty"`
	Retry              int              `json:"retry,omitempty"`
	RetryWaitSeconds   *float64         `json:"retry_wait_seconds,omitempty"`
	Priority           int              `json:"priority,omitempty"`
	Slots              *int             `json:"slots,omitempty"`     // 0 means tasks.NoSlot
	AllSlots           bool             `json:"all_slots,omitempty"` // in place of Slots
	Need               *tasks.Resources `json:"need,omitempty"`      // memory in bytes
	WaitWorkersSeconds *float64         `json:"wait_workers_seconds,omitempty"`
	GiveUpSeconds      *float64         `json:"give_up_seconds,omitempty"`
	Expect             int              `json:"expect,omitempty"`
	ExpectAll          bool             `json:"expect_all,omitempty"`
	Ephemeral          bool             `json:"ephemeral,omitempty"`
	Name               string           `json:"name,omitempty"` // name of the run in lists

	After    *[]tasks.ID `json:"after,omitempty"` // After to Program are as in tasks.Start; pointers keep the struct comparable
	AfterAny *[]tasks.ID `json:"after_any,omitempty"`
	FilesOf  *[]tasks.ID `json:"files_of,omitempty"`
	At       string      `json:"at,omitempty"` // 22:00, 2026-12-24T06:00, +2h, or RFC 3339
	Every    string      `json:"every,omitempty"`
	Zone     string      `json:"zone,omitempty"`
	Program  string      `json:"program,omitempty"`

	AtOnce        int     `json:"at_once,omitempty"` // AtOnce to Halt are as in tasks.Pace
	AtOncePercent int     `json:"at_once_percent,omitempty"`
	PauseSeconds  float64 `json:"pause_seconds,omitempty"`
	Halt          string  `json:"halt,omitempty"` // in the syntax of tasks.ParseHalt

	Limits *[]tasks.Limit `json:"limits,omitempty"` // each as NAME=N or NAME=N/DURATION

	Key          string   `json:"key,omitempty"`
	GraceSeconds *float64 `json:"grace_seconds,omitempty"`
	Keep         string   `json:"keep,omitempty"` // KeepHere, or empty to hand a detached job to the keepers, if any

	KeepFailedSeconds *float64 `json:"keep_failed_seconds,omitempty"`

	Hedge bool `json:"hedge,omitempty"` // only for batches; as in tasks.Options
	Reuse bool `json:"reuse,omitempty"`
	// Renew discards the earlier result that Reuse would return, so that the task runs again. It
	// implies Reuse.
	Renew bool `json:"renew,omitempty"`
}

// OptionsSpecOf converts valid options to the form that clients send. It is the reverse of
// OptionsSpec.Options, and leaves out the fields that agents set themselves or that are sent
// elsewhere in a request.
func OptionsSpecOf(o tasks.Options) OptionsSpec {
	need, _ := tasks.ParseResources(o.Need) // Validate reports the error
	slots := max(0, o.Slots)

	s := OptionsSpec{
		TimeoutSeconds:     o.Timeout.Seconds(),
		Attempts:           &o.Attempts,
		Retry:              o.Retry,
		RetryWaitSeconds:   secondsOf(o.RetryWait),
		Priority:           o.Priority,
		Slots:              &slots,
		AllSlots:           o.Slots == tasks.AllSlots,
		Need:               &need,
		WaitWorkersSeconds: secondsOf(o.WaitWorkers),
		GiveUpSeconds:      secondsUnlessZero(o.GiveUp),
		Expect:             o.Expect,
		ExpectAll:          o.ExpectAll,
		Ephemeral:          o.Ephemeral,
		Name:               o.Name,
		Key:                o.Key,
		GraceSeconds:       secondsUnlessZero(o.Grace),
		KeepFailedSeconds:  secondsUnlessZero(o.KeepFailed),
		Hedge:              o.Hedge,
		Reuse:              o.Reuse,
		Renew:              o.Renew,
	}

	if limits, _ := tasks.ParseLimits(o.Limits); limits != nil { // Validate reports the error
		s.Limits = &limits
	}

	if start := o.Start; start != nil {
		s.After = idsUnlessEmpty(start.After)
		s.AfterAny = idsUnlessEmpty(start.AfterAny)
		s.FilesOf = idsUnlessEmpty(start.Files)
		s.Every = start.Every
		s.Zone = start.Zone
		s.Program = start.Program

		// Send a delay rather than a date, which the agent would reject if it had passed by the
		// time the request arrives.
		if delay := time.Until(start.At); delay > 0 {
			s.At = "+" + delay.String()
		}
	}

	if pace := o.Pace; pace != nil {
		s.AtOnce = pace.Limit
		s.AtOncePercent = pace.Share
		s.PauseSeconds = pace.Pause.Seconds()
		s.Halt = pace.Halt.Text()
	}
	return s
}

// Options returns the options for a new job, with defaults for absent fields. Use
// tasks.Options.Validate to check their ranges.
//
// If the job starts later and s.Zone is empty, Options sets s.Zone to this host's time zone,
// because the request may be forwarded to the keepers.
func (s *OptionsSpec) Options() (o tasks.Options, err error) {
	o = tasks.DefaultOptions()
	if s.Keep != "" && s.Keep != KeepHere {
		return o, fmt.Errorf("%w: options.keep is %.40q, expected %s or no value", tasks.ErrBadOptions, s.Keep, KeepHere)
	}

	if o.Start, err = s.start(); err != nil {
		return o, err
	}
	if o.Pace, err = s.pace(); err != nil {
		return o, err
	}

	if s.HasLimits() && s.Keep == KeepHere {
		return o, fmt.Errorf("%w: keep can't be used with limits, because the job must be stored where its limits are counted", tasks.ErrBadOptions)
	}
	if s.HasLimits() {
		o.Limits = tasks.FormatLimits(*s.Limits)
	}

	o.Key = s.Key
	return s.Apply(o)
}

// HasLimits reports whether the job shares a limit with other jobs.
func (s *OptionsSpec) HasLimits() bool { return s.Limits != nil && len(*s.Limits) > 0 }

// AppliesToPool reports whether the job has a key, a shared limit or a schedule. Only keepers can
// enforce these across the whole pool.
func (s *OptionsSpec) AppliesToPool() bool { return s.Key != "" || s.HasLimits() || s.Every != "" }

// Apply returns o with the options that are set in s overriding it, as a retry needs. It leaves o's
// Start, Pace, Limits and Key unchanged.
func (s *OptionsSpec) Apply(o tasks.Options) (tasks.Options, error) {
	o.Name = cmp.Or(s.Name, o.Name)
	o.Retry = cmp.Or(s.Retry, o.Retry)
	o.Priority = cmp.Or(s.Priority, o.Priority)
	o.Expect = cmp.Or(s.Expect, o.Expect)
	o.ExpectAll = s.ExpectAll || o.ExpectAll
	o.Ephemeral = s.Ephemeral || o.Ephemeral
	o.Hedge = s.Hedge || o.Hedge
	o.Renew = s.Renew || o.Renew
	o.Reuse = s.Reuse || o.Reuse || o.Renew
	o.Attempts = *cmp.Or(s.Attempts, &o.Attempts)

	o.Slots = *cmp.Or(s.Slots, &o.Slots)
	switch {
	case s.AllSlots:
		o.Slots = tasks.AllSlots
	case s.Slots != nil && *s.Slots < 0:
		return o, fmt.Errorf("%w: slots is %d, expected 0 to 65536", tasks.ErrBadOptions, *s.Slots)
	case o.Slots == 0:
		o.Slots = tasks.NoSlot
	}

	if s.Need != nil {
		o.Need = s.Need.String()
	}

	err := s.applyDurations(&o)
	return o, err
}

// applyDurations copies the durations that are set in s, which are given in seconds, into o.
func (s *OptionsSpec) applyDurations(o *tasks.Options) error {
	var timeout *float64
	if s.TimeoutSeconds != 0 {
		timeout = &s.TimeoutSeconds
	}

	for _, d := range []struct {
		field   string
		seconds *float64 // nil: absent
		to      *time.Duration
		least   time.Duration // positive where a zero would select the default
	}{
		{"timeout_seconds", timeout, &o.Timeout, 0},
		{"retry_wait_seconds", s.RetryWaitSeconds, &o.RetryWait, 0},
		{"give_up_seconds", s.GiveUpSeconds, &o.GiveUp, time.Nanosecond},
		{"grace_seconds", s.GraceSeconds, &o.Grace, time.Nanosecond},
		{"keep_failed_seconds", s.KeepFailedSeconds, &o.KeepFailed, 0},
		{"wait_workers_seconds", s.WaitWorkersSeconds, &o.WaitWorkers, 0},
	} {
		if d.seconds == nil {
			continue
		}
		if !(*d.seconds >= 0 && *d.seconds <= maxSeconds) { // also rejects NaN
			return fmt.Errorf("%w: options.%s is %v, expected 0 to %.0f", tasks.ErrBadOptions, d.field, *d.seconds, maxSeconds)
		}

		nanoseconds := math.Ceil(*d.seconds * float64(time.Second)) // a very short time must not become 0
		*d.to = max(time.Duration(nanoseconds), d.least)
	}
	return nil
}

// start returns when the job starts, or nil if it starts at once.
func (s *OptionsSpec) start() (start *tasks.Start, err error) {
	none := new([]tasks.ID)
	start = &tasks.Start{
		After:    *cmp.Or(s.After, none),
		AfterAny: *cmp.Or(s.AfterAny, none),
		Files:    *cmp.Or(s.FilesOf, none),
		Every:    s.Every,
		Program:  phrase.Line(s.Program),
	}

	waitsForJobs := len(start.After)+len(start.AfterAny) > 0
	if !waitsForJobs && s.At == "" && s.Every == "" {
		return nil, nil
	}

	if s.At != "" {
		if start.At, err = calendar.ParseTime(s.At, s.Zone, time.Now()); err != nil {
			return nil, fmt.Errorf("%w: at is %.80q: %w", tasks.ErrBadOptions, s.At, err)
		}
	}

	s.Zone = cmp.Or(s.Zone, calendar.LocalZone())
	start.Zone = s.Zone
	return start, nil
}

// pace returns the pace of the job, or nil if it has none.
func (s *OptionsSpec) pace() (*tasks.Pace, error) {
	halt, err := tasks.ParseHalt(cmp.Or(s.Halt, "never"))
	if err != nil {
		return nil, fmt.Errorf("%w: options.halt is %.80q: %w", tasks.ErrBadOptions, s.Halt, err)
	}

	pace := tasks.Pace{
		Limit: s.AtOnce,
		Share: s.AtOncePercent,
		Pause: time.Duration(min(s.PauseSeconds, maxSeconds) * float64(time.Second)),
		Halt:  halt,
	}
	if pace == (tasks.Pace{}) {
		return nil, nil
	}
	return &pace, nil
}

func secondsOf(d time.Duration) *float64 {
	seconds := d.Seconds()
	return &seconds
}

func secondsUnlessZero(d time.Duration) *float64 {
	if d == 0 {
		return nil
	}
	return secondsOf(d)
}

func idsUnlessEmpty(ids []tasks.ID) *[]tasks.ID {
	if len(ids) == 0 {
		return nil
	}
	return &ids
}
