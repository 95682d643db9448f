package jobcmd

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// listFilter implements the -owner and -since options of "scagent tasks". The command does the
// filtering itself, so they work with agents and keepers of any release.
type listFilter struct {
	owner string    // USER or USER@HOST; empty matches everyone
	since time.Time // zero matches any time
}

func (l *listFilter) define(f *cmdflag.Set) {
	f.Add(cmdflag.FuncValue(l.setOwner), "owner", "`USER[@HOST]`: list only this user's jobs")
	f.Add(cmdflag.FuncValue(l.setSince), "since", "`TIME|DURATION`: hide jobs that finished before TIME, such as 18:00 or 2026-12-24, or more than DURATION ago, such as 12h")
}

func (l *listFilter) setOwner(s string) error {
	if s == "" || strings.HasPrefix(s, "@") || strings.HasSuffix(s, "@") {
		return errors.New("expected USER or USER@HOST")
	}

	l.owner = s
	return nil
}

func (l *listFilter) setSince(s string) (err error) {
	l.since, err = calendar.ParsePast(s, calendar.LocalZone(), time.Now())
	return err
}

func (l *listFilter) isSet() bool { return *l != listFilter{} }

func (l *listFilter) hasOwner(owner string) bool {
	return l.owner == "" || owner == l.owner || strings.HasPrefix(owner, l.owner+"@")
}

// String describes the filter for the end of a message, as in " from ann since TIME".
func (l *listFilter) String() string {
	return render.Prefixed(" from ", l.owner) + render.If(!l.since.IsZero(), " since "+calendar.Format(l.since))
}

// listed contains the fields of a task or job that a listFilter looks at.
type listed struct {
	owner string
	ended *api.Time // nil if it hasn't ended
}

func listedRun(r api.RunSummary) listed { return listed{r.Owner, r.FinishedAt} }

func listedTask(t api.TaskStatus) listed {
	if !t.State.Final() {
		return listed{owner: t.Owner}
	}
	return listed{t.Owner, cmp.Or(t.FinishedAt, &api.Time{})}
}

// narrow applies the filter and -limit to a list of tasks or jobs, and tells the user if it had to
// cut the list. noun is "task" or "job".
func narrow[T any](e *cmdutil.Env, o *tasksOptions, noun string, list []T, describe func(T) listed) []T {
	mayLackSome := o.filter.isSet() && len(list) == maxListed
	list = slices.DeleteFunc(list, func(item T) bool {
		d := describe(item)
		return !o.filter.hasOwner(d.owner) || d.ended != nil && d.ended.Before(o.filter.since)
	})

	excess := len(list) - o.limit
	if excess <= 0 {
		if mayLackSome {
			e.Warn("only %d %ss were searched; hint: to find older ones, add -state or -owner USER@HOST", maxListed, noun)
		}
		return list
	}

	e.Note(listCut+listCutHint, o.limit, phrase.Plural(o.limit, noun, noun+"s"))
	if o.after != "" {
		return list[:o.limit]
	}

	list = slices.DeleteFunc(list, func(item T) bool { // drop the ended ones first
		goes := excess > 0 && describe(item).ended != nil
		if goes {
			excess--
		}
		return goes
	})
	return list[excess:]
}
