package jobflags

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// Start says when a job starts, and whether the command waits for it.
type Start struct {
	Detach bool
	keepAt string // api.KeepHere, or empty

	after, afterAny []string // job IDs as typed, possibly abbreviated
	At, Every       string
	JobInputs       []JobInput
	jobs            map[string]tasks.ID // the full ID for each job in after and afterAny; set by FindJobs
	awaited         map[string]bool     // after and afterAny as a set; cached by waitsFor
}

// JobInput is a value of the form -in ID:PATTERN, which takes files from an earlier job.
type JobInput struct {
	Job      string
	Pattern  replacement.Word
	ForSetup bool
}

// LastingFlag returns a flag that needs an agent that outlives this command, or "" if none was
// given. If there are several, it prefers one that detaches the job.
func (o *Job) LastingFlag() string {
	flags := o.Flags.Given("at", "every")
	if isImplied := len(o.Flags.Given("key", "limit")) > 0 && !o.Flags.IsSet("detach"); o.Detach && !isImplied {
		flags = append(flags, cmp.Or(render.If(o.Flags.IsSet("detach"), "-detach"), "the schedule in -task"))
	}
	if o.RunOptions.Reuse {
		flags = append(flags, o.TypedReuseFlag())
	}
	return cmp.Or(append(flags, o.Flags.Given("after", "after-any", "key", "limit", "out-temp", "keep-failed")...)...)
}

// TypedReuseFlag returns the flag that turned on reuse, for messages.
func (o *Job) TypedReuseFlag() string {
	if o.RunOptions.Renew {
		return "-renew"
	}
	return "-reuse"
}

// StartFlags defines -after, -after-any, -at, -every, -key and -limit.
func (o *Job) StartFlags(f *cmdflag.Set) {
	f.StartGroup("When")
	f.Words(&o.after, "after", "`ID,…`: start once these tasks or jobs have exited with 0, and cancel this job if any of them does not. An ID can also be \"last\" or a job's -name. To use their files, add -in ID:GLOB (repeatable)")
	f.Words(&o.afterAny, "after-any", "`ID,…`: start once these tasks or jobs have finished, whether or not they succeeded (repeatable)")
	f.Text(&o.At, "at", "`TIME|+DURATION`: start at a time in this host's time zone, such as 22:00 or 2026-12-24T06:00, or after a delay, such as +2h. Implies -detach")
	f.Text(&o.Every, "every", "`DURATION|'CRON'`: repeat the job at an interval, such as 15m, or on a cron schedule, such as '0 2 * * 1-5'. A run is skipped if the previous one has not finished. Implies -detach")
	f.Text(&o.RunOptions.Key, "key", "avoid duplicates: if a job with the same `KEY` is waiting, is running or has succeeded, use that job instead of submitting a new one")
	f.Add(cmdflag.FuncValue(o.addLimits), "limit", "`NAME=N[/DURATION]`: share a limit between all jobs that use this NAME. A task starts only if fewer than N of their tasks are running, as in api=5. With DURATION, as in mail=10/1s, count the tasks that started within that time instead. Unless the pool has keepers, each host counts only the jobs submitted on it. To change N later, use scagent change -limit (repeatable)")
}

// addLimits parses one -limit value.
func (o *Job) addLimits(text string) error {
	if strings.Contains(text, "{") && strings.Contains(text, "}") {
		return errors.New("a limit's name can't contain placeholders; hint: submit a separate job for each name")
	}

	if o.RunOptions.Limits != "" {
		text = o.RunOptions.Limits + "," + text
	}

	limits, err := tasks.ParseLimits(cmp.Or(text, "="))
	if err == nil {
		o.RunOptions.Limits = tasks.FormatLimits(limits)
	}
	return err
}

// DetachFlag defines -detach and -keep.
func (o *Start) DetachFlag(f *cmdflag.Set) {
	f.Bool(&o.Detach, "detach", "run the job in the background, and print its ID. Unless the pool has keepers, tasks start only while this host is on. The -out files are kept for 7 days; download them with scagent fetch ID")
	f.Choice(&o.keepAt, "keep", "`here`: keep a detached job on this host, even if the pool has keepers")
}

// CheckStart checks the flags of Start. The agent checks times and ids.
func (o *Job) CheckStart() error {
	o.RunOptions.Reuse = o.RunOptions.Reuse || o.RunOptions.Renew

	for _, flag := range o.Flags.Given("at", "every", "key") {
		if o.valueOf(flag) == "" {
			return fmt.Errorf("%s is empty; hint: give it a value, or remove it", flag)
		}
	}
	if o.RunOptions.Limits != "" && o.keepAt != "" {
		return errors.New("-limit can't be used with -keep here, because the job must be stored where its limit is counted")
	}

	o.Detach = o.Detach || o.At != "" || o.Every != ""
	return nil
}

// WarnOfUnknownZone warns if a job's -at or -every uses a fallback time zone, because this host's
// zone couldn't be determined.
func WarnOfUnknownZone(e *cmdutil.Env, job *api.OptionsSpec) {
	if !calendar.DependsOnZone(job.At, job.Every) {
		return
	}

	substitute, warning := calendar.FindLocalZone()
	if warning != nil && job.Zone == substitute {
		e.Warn("%s", printable.Text(warning.Error()))
	}
}

// AddJobInput adds an -in value of the form ID:PATTERN, where ID is one of the jobs in -after or
// -after-any. It returns false for any other value. parse parses the replacement strings in
// PATTERN.
func (o *Start) AddJobInput(value string, parse func(string) replacement.Word) (taken bool) {
	job, pattern, found := strings.Cut(value, ":")
	if !found || !o.waitsFor(job) {
		return false
	}
	o.JobInputs = append(o.JobInputs, JobInput{Job: job, Pattern: parse(filepath.ToSlash(pattern))})
	return true
}

// IgnoresEarlierFiles returns the first job in -after or -after-any, provided that no -in takes
// files from any of them. Otherwise it returns "".
func (o *Start) IgnoresEarlierFiles() string {
	if len(o.JobInputs) > 0 {
		return ""
	}
	return cmp.Or(slices.Concat(o.after, o.afterAny)...)
}

// waitsFor reports whether job is listed in -after or -after-any. It caches the list, so call it
// only after all flags are parsed.
func (o *Start) waitsFor(job string) bool {
	if o.awaited == nil {
		o.awaited = map[string]bool{}
		for _, text := range slices.Concat(o.after, o.afterAny) {
			o.awaited[text] = true
		}
	}
	return o.awaited[job]
}

// FindJobs resolves the jobs in -after and -after-any to their full IDs.
func (o *Start) FindJobs(ctx context.Context, e *cmdutil.Env, c *client.Client) (err error) {
	o.jobs = map[string]tasks.ID{}
	for _, text := range slices.Concat(o.after, o.afterAny) {
		if o.jobs[text], err = jobcmd.FindID(ctx, e, c, text); err != nil {
			return err
		}
	}
	return nil
}

// JobInputsOf returns the files of earlier jobs for an input of map, or for the task of submit.
func (o *Start) JobInputsOf(in *replacement.Input) []tasks.JobInput {
	return lists.Map(o.JobInputs, func(j JobInput) tasks.JobInput {
		return tasks.JobInput{Job: o.jobs[j.Job], Pattern: j.Pattern.Fill(in, PatternQuoter.Replace), ForSetup: j.ForSetup}
	})
}

// IDsOf returns the full IDs of the given jobs. FindJobs must have been called.
func (o *Start) IDsOf(jobs []string) []tasks.ID {
	return lists.Map(jobs, func(job string) tasks.ID { return o.jobs[job] })
}

// PatternsByJob returns, for each earlier job, patterns that match every file that any task may
// take from it. FindJobs must have been called.
func (o *Start) PatternsByJob() map[tasks.ID][]string {
	patterns := map[tasks.ID][]string{}
	for _, j := range o.JobInputs {
		pattern := "*"
		if !j.Pattern.HasReplacement() {
			pattern = j.Pattern.Fill(nil, PatternQuoter.Replace)
		}
		patterns[o.jobs[j.Job]] = append(patterns[o.jobs[j.Job]], pattern)
	}
	return patterns
}
