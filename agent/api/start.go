package api

import (
	"cmp"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/calendar"
)

// start returns when a job starts, or nil for at once.
func (o *OptionsSpec) start() (*tasks.Start, error) {
	none := new([]tasks.ID)
	after, afterAny := *cmp.Or(o.After, none), *cmp.Or(o.AfterAny, none)
	if len(after)+len(afterAny)+len(o.At)+len(o.Every) == 0 {
		return nil, nil
	}
	zone, err := calendar.Zone(o.Zone)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", tasks.ErrBadOptions, err)
	}
	s := &tasks.Start{After: after, AfterAny: afterAny, Files: *cmp.Or(o.FilesOf, none), Every: o.Every, Zone: zone.String()}
	if o.At != "" {
		if s.At, err = calendar.ParseTime(o.At, time.Now().In(zone)); err != nil {
			return nil, fmt.Errorf("%w: options.at is %.80q; %w", tasks.ErrBadOptions, o.At, err)
		}
	}
	return s, nil
}

// pace returns the pace of a run, or nil if it has none.
func (o *OptionsSpec) pace() (*tasks.Pace, error) {
	p := &tasks.Pace{Limit: o.AtOnce, Share: o.AtOncePercent, Pause: time.Duration(min(o.PauseSeconds, maxSeconds) * float64(time.Second))}
	if o.Halt != "" {
		var err error
		if p.Halt, err = tasks.ParseHalt(o.Halt); err != nil {
			return nil, fmt.Errorf("%w: options.halt is %.80q; %w", tasks.ErrBadOptions, o.Halt, err)
		}
	}
	if *p == (tasks.Pace{}) {
		return nil, nil
	}
	return p, nil
}
