package jobflags

import (
	"cmp"
	"reflect"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// SetOptions copies the flags that were given into s. Call it after FindJobs. It also supplies
// defaults for the time zone of -at and -every, and for how long a detached job waits for workers.
// The other options are left as they are, either unset or set by a -task file, because a retry
// keeps the job's value for any option that is unset.
func (o *Job) SetOptions(s *api.OptionsSpec) {
	flags := reflect.ValueOf(o.specOfFlags())
	for _, i := range o.givenFields() {
		value := flags.Field(i)
		if value.Kind() == reflect.Pointer && value.IsNil() { // send an explicit zero, as for -grace 0
			value = reflect.New(value.Type().Elem())
		}
		reflect.ValueOf(s).Elem().Field(i).Set(value)
	}

	if o.At != "" || o.Every != "" {
		s.Zone = cmp.Or(s.Zone, calendar.LocalZone())
	}
	if o.Detach && s.WaitWorkersSeconds == nil {
		seconds := tasks.DetachedWait.Seconds()
		s.WaitWorkersSeconds = &seconds
	}
}

// specOfFlags returns the job options for all flags, whether they were given or have their
// defaults.
func (o *Job) specOfFlags() api.OptionsSpec {
	all := o.RunOptions
	all.Need = o.need.String()
	all.Start = &tasks.Start{After: o.IDsOf(o.after), AfterAny: o.IDsOf(o.afterAny), Every: o.Every}
	all.Pace = &tasks.Pace{Limit: o.AtOnce, Share: o.AtOnceShare, Pause: o.Pause, Halt: o.Halt}

	s := api.OptionsSpecOf(all)
	s.At = o.At // the agent interprets the time, using its own clock
	s.Keep = o.keepAt
	return s
}

// givenFields returns the indexes of the fields of api.OptionsSpec whose flags were given.
func (o *Job) givenFields() (indexes []int) {
	for _, option := range cmdutil.JobOptions() {
		if o.Flags.IsSet(option.Flag) {
			indexes = append(indexes, option.Index)
		}
	}
	return indexes
}

// AdoptOptions copies the options from a -task file into o, except where a flag overrides them,
// because the command itself acts on some of them. It ignores invalid values, which the agent will
// reject.
func (o *Job) AdoptOptions(file api.OptionsSpec) {
	for _, i := range o.givenFields() {
		reflect.ValueOf(&file).Elem().Field(i).SetZero()
	}

	if adopted, err := file.Apply(o.RunOptions); err == nil {
		o.RunOptions = adopted
	}
	if halt, err := tasks.ParseHalt(file.Halt); err == nil {
		o.Halt = halt
	}
	o.Detach = o.Detach || file.Every != "" // a schedule has no end to wait for
}
