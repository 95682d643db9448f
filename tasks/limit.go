package tasks

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limit restricts the concurrency or the rate of tasks across all jobs that use the same Name. For
// example, Limit{Name: "api", N: 5} allows five tasks at once, and Limit{Name: "mail", N: 10, Per:
// time.Second} allows ten starts per second. Set it in JobOptions.Limits. In a pool without
// keepers, each host counts only its own jobs.
//
// Names need no registration. If jobs use the same name with different numbers, each task obeys the
// numbers of its own job, but counts towards all of them.
type Limit struct {
	// Name identifies the limit. It has up to 128 bytes, and no white space, commas or equals
	// signs.
	Name string
	// N is how many tasks may run at once or, if Per is set, may start within that time. It ranges
	// from 1 to 1,000,000.
	N int
	// Per makes the limit a rate, and is at most a year. Default: 0, which limits concurrency.
	Per time.Duration
}

const (
	maxLimits         = 16
	maxLimitNameBytes = 128
	maxLimitN         = 1_000_000
	maxLimitPer       = 366 * 24 * time.Hour
)

var errLimitSyntax = errors.New("expected NAME=N or NAME=N/DURATION, such as api=5 or mail=10/1s")

// ParseLimits parses a comma-separated list of limits, such as "api=5,mail=10/1s". It returns nil
// for an empty text, and an error if a limit is invalid or there are more than 16.
func ParseLimits(text string) ([]Limit, error) {
	if text == "" {
		return nil, nil
	}

	var limits []Limit
	for part := range strings.SplitSeq(text, ",") {
		var l Limit
		if err := l.UnmarshalText([]byte(part)); err != nil {
			return nil, err
		}
		limits = append(limits, l)
	}

	if len(limits) > maxLimits {
		return nil, fmt.Errorf("there are %d limits, but at most %d are allowed", len(limits), maxLimits)
	}
	return limits, nil
}

// FormatLimits formats limits for Options.Limits. It sorts them and removes duplicates, so equal
// sets give the same text.
func FormatLimits(limits []Limit) string {
	parts := make([]string, len(limits))
	for i, l := range limits {
		parts[i] = l.String()
	}

	slices.Sort(parts)
	return strings.Join(slices.Compact(parts), ",")
}

// String returns the limit as NAME=N or NAME=N/DURATION.
func (l Limit) String() string {
	text := l.Name + "=" + strconv.Itoa(l.N)
	if l.Per == 0 {
		return text
	}

	// Duration.String writes an hour as 1h0m0s.
	per := l.Per.String()
	if l.Per%time.Minute == 0 {
		per = strings.TrimSuffix(per, "0s")
	}
	if l.Per%time.Hour == 0 {
		per = strings.TrimSuffix(per, "0m")
	}
	return text + "/" + per
}

// MarshalText returns the same text as String.
func (l Limit) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText parses NAME=N or NAME=N/DURATION, and validates the result. The durations 1s, 1m
// and 1h may be written without the 1, as in mail=10/s.
func (l *Limit) UnmarshalText(text []byte) error {
	name, amount, _ := strings.Cut(string(text), "=")
	count, per, isRate := strings.Cut(amount, "/")

	n, err := strconv.Atoi(count)
	if err != nil {
		return errLimitSyntax
	}
	*l = Limit{Name: name, N: n}

	if isRate {
		if slices.Contains([]string{"s", "m", "h"}, per) {
			per = "1" + per
		}
		if l.Per, err = time.ParseDuration(per); err != nil || l.Per <= 0 {
			return errors.New("expected a duration such as 1s, 5m or 24h after the slash")
		}
	}
	return l.Validate()
}

// Validate returns an error if the name is invalid, or if N or Per is out of range.
func (l Limit) Validate() error {
	isForbidden := func(r rune) bool { return r == ',' || r == '=' || unicode.IsSpace(r) || !unicode.IsPrint(r) }

	switch {
	case l.Name == "":
		return errLimitSyntax
	case len(l.Name) > maxLimitNameBytes || !utf8.ValidString(l.Name) || strings.ContainsFunc(l.Name, isForbidden):
		return fmt.Errorf("expected a name of at most %d bytes, without spaces, commas or equals signs", maxLimitNameBytes)
	case l.N < 1 || l.N > maxLimitN:
		return fmt.Errorf("expected a number from 1 to %d; hint: to pause a job, use scagent change -hold", maxLimitN)
	case l.Per < 0 || l.Per > maxLimitPer:
		return errors.New("expected a duration of at most a year")
	}
	return nil
}

// LimitUse describes the Limit that a task is waiting for; see Wait.Limit.
type LimitUse struct {
	Limit Limit `json:"limit"`
	// Used is how many tasks with this limit's name are running or, for a rate, have started within
	// Limit.Per.
	Used int `json:"used"`
	// FreeAt is when a rate limit allows the next start, or zero if that is unknown.
	FreeAt time.Time `json:"free_at,omitzero"`
}
