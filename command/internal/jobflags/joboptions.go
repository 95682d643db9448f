package jobflags

import (
	"cmp"
	"reflect"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// SetOptions sets the options whose flags were given, after FindJobs. The others stay as the file of -task has them, or
// absent: older agents reject fields that they do not know, and a retry keeps the options that it does not name.
func (o *Job) SetOptions(s *api.OptionsSpec) {
	flags := reflect.ValueOf(o.specOfFlags())
	for _, i := range o.givenFields() {
		value := flags.Field(i)
		if value.Kind() == reflect.Pointer && value.IsNil() { // as for -grace 0, which is not the default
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

// specOfFlags returns the values of all flags for options, including their defaults.
func (o *Job) specOfFlags() api.OptionsSpec {
	all := o.RunOptions
	all.Need = o.need.String()
	all.Start = &tasks.Start{After: o.IDsOf(o.after), AfterAny: o.IDsOf(o.afterAny), Every: o.Every}
	all.Pace = &tasks.Pace{Limit: o.AtOnce, Share: o.AtOnceShare, Pause: o.Pause, Halt: o.Halt}

	s := schema.OptionsSpecOf(all)
	s.At = o.At // the agent reads the text by its own clock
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

// AdoptOptions copies the options of a task file that no flag overrides, because this command acts on some of them too.
// The agent rejects invalid values.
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
