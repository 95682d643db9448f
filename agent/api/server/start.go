package server

import (
	"cmp"
	"fmt"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// setJobOptions sets when a job starts, its pace and its key.
func setJobOptions(opt *tasks.Options, o *schema.OptionsSpec) (err error) {
	none := new([]tasks.ID)
	when := &tasks.Start{
		After:    *cmp.Or(o.After, none),
		AfterAny: *cmp.Or(o.AfterAny, none),
		Files:    *cmp.Or(o.FilesOf, none),
		Every:    o.Every,
	}
	if o.At != "" {
		if when.At, err = calendar.ParseTime(o.At, o.Zone, time.Now()); err != nil {
			return fmt.Errorf("%w: at is %.80q; %w", tasks.ErrBadOptions, o.At, err)
		}
	}

	if len(when.After)+len(when.AfterAny)+len(o.At)+len(o.Every) > 0 {
		o.Zone = cmp.Or(o.Zone, calendar.LocalZone()) // the request may go on to the keepers
		when.Zone = o.Zone
		opt.Start = when
	}

	pace := tasks.Pace{
		Limit: o.AtOnce,
		Share: o.AtOncePercent,
		Pause: time.Duration(min(o.PauseSeconds, maxSeconds) * float64(time.Second)),
	}
	if pace.Halt, err = tasks.ParseHalt(cmp.Or(o.Halt, "never")); err != nil {
		return fmt.Errorf("%w: options.halt is %.80q; %w", tasks.ErrBadOptions, o.Halt, err)
	}
	if pace != (tasks.Pace{}) {
		opt.Pace = &pace
	}

	opt.Key = o.Key
	return nil
}
