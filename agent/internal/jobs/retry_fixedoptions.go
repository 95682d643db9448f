package jobs

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// A retry can't change its job's start, key, limits or pace. A request may repeat these options, but
// is rejected if it gives them other values.

// firstOptions returns the options with which the job of id was submitted.
func (svc *Service) firstOptions(id tasks.ID) (tasks.Options, error) {
	run, err := svc.runOf(id)
	if err != nil {
		return tasks.Options{}, err
	}
	return run.FirstOptions()
}

// checkStartAndKey returns an error if s has another start or key than the job was submitted with.
func checkStartAndKey(s *api.OptionsSpec, firstOptions func() (tasks.Options, error)) error {
	hasOrder := s.After != nil || s.AfterAny != nil || s.FilesOf != nil
	if !hasOrder && s.At == "" && s.Every == "" && s.Key == "" {
		return nil
	}

	first, err := firstOptions()
	if err != nil {
		return err
	}
	start := cmp.Or(first.Start, &tasks.Start{})

	var name string
	switch {
	case s.At != "" && !isPastStart(s.At, cmp.Or(s.Zone, start.Zone), start.At):
		name = "at"
	case differs(s.Every, start.Every):
		name = "every"
	case s.After != nil && !hasSameElements(*s.After, start.After):
		name = "after"
	case s.AfterAny != nil && !hasSameElements(*s.AfterAny, start.AfterAny):
		name = "after_any"
	case s.FilesOf != nil && !hasSameElements(*s.FilesOf, start.Files):
		name = "files_of"
	case differs(s.Key, first.Key):
		name = "key"
	default:
		return nil
	}
	return fixedOptionError(name)
}

// isPastStart reports whether at is the date of the job's start, and has passed. Any other value, such
// as +2h or 22:00, asks for a delay, whereas a retry starts at once.
func isPastStart(at, zone string, start time.Time) bool {
	t, err := calendar.ParseTime(at, zone, time.Unix(0, 0)) // it rejects dates before its last argument
	return err == nil && t.Equal(start) && !t.After(time.Now())
}

// checkLimitsAndPace returns an error if s has other limits or another pace than o, which are the
// options of the retry.
func checkLimitsAndPace(s *api.OptionsSpec, o *tasks.Options) error {
	limits, _ := tasks.ParseLimits(o.Limits) // they were checked at the submission
	pace := cmp.Or(o.Pace, &tasks.Pace{})
	halt, haltErr := tasks.ParseHalt(cmp.Or(s.Halt, "never"))

	var name string
	switch {
	case s.Limits != nil && !hasSameElements(*s.Limits, limits):
		name = "limits"
	case differs(s.AtOnce, pace.Limit):
		name = "at_once"
	case differs(s.AtOncePercent, pace.Share):
		name = "at_once_percent"
	case differs(time.Duration(s.PauseSeconds*float64(time.Second)), pace.Pause):
		name = "pause_seconds"
	case s.Halt != "" && (haltErr != nil || halt != pace.Halt):
		name = "halt"
	default:
		return nil
	}
	return fixedOptionError(name)
}

func fixedOptionError(name string) error {
	return fmt.Errorf("%w: a retry can't change options.%s; hint: leave it out, or submit a new job", tasks.ErrBadOptions, name)
}

// differs reports whether an option is set, and to another value than the job's.
func differs[T comparable](given, ofJob T) bool {
	var unset T
	return given != unset && given != ofJob
}

// hasSameElements reports whether a and b are equal as sets.
func hasSameElements[T comparable](a, b []T) bool {
	return maps.Equal(setOf(a), setOf(b))
}

func setOf[T comparable](list []T) map[T]bool {
	set := make(map[T]bool, len(list))
	for _, e := range list {
		set[e] = true
	}
	return set
}
