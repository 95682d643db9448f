package command

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// startOptions say when a job of submit or map starts.
type startOptions struct {
	after, afterAny []string // ids, or their ends
	at, every, key  string
	jobInputs       []jobInput
	jobs            map[string]tasks.ID // by their text, see findJobs
}

// jobInput is -in ID:PATTERN.
type jobInput struct {
	job     string
	pattern word
}

// lastingFlag returns a flag with which the job needs an agent beyond the command, or "". Flags that detach come first.
func (o *submitOptions) lastingFlag() string {
	flags := o.flags.given("at", "every")
	if o.detach {
		flags = append(flags, "-detach")
	}
	return cmp.Or(append(flags, o.flags.given("after", "after-any", "key")...)...)
}

// startFlags defines the flags of startOptions.
func (o *submitOptions) startFlags(f *flagSet) {
	f.group("When")
	f.words(&o.after, "after", "start when the tasks or runs `ID,…` have ended with 0; if one has not, this job is cancelled. -in ID:GLOB gives it their files (repeatable)")
	f.words(&o.afterAny, "after-any", "start when the tasks or runs `ID,…` have ended in any way (repeatable)")
	f.str(&o.at, "at", "start at `TIME|+DURATION`, such as 22:00, 2026-12-24T06:00 or +2h, in the zone of this host. Includes -detach")
	f.str(&o.every, "every", "start again and again, `DURATION|'CRON'`, such as 15m or '0 2 * * 1-5'. A time is left out while the last run goes on. Includes -detach")
	f.str(&o.key, "key", "run the job once: if a job with the same `KEY` waits, runs or has succeeded, use that one and submit nothing")
}

// checkStart checks the flags of startOptions. The agent checks times and ids.
func (o *submitOptions) checkStart() error {
	for _, flag := range o.flags.given("at", "every", "key") {
		if o.valueOf(flag) == "" {
			return fmt.Errorf("%s is empty; give it a value, or leave it out", flag)
		}
	}
	o.detach = o.detach || o.at != "" || o.every != ""
	return nil
}

// warnOfUnknownZone prints a warning if the times of a job are in a substitute for the zone of this host.
func (e *Env) warnOfUnknownZone(job *api.OptionsSpec) {
	if !calendar.DependsOnZone(job.At, job.Every) {
		return
	}

	substitute, warning := calendar.FindLocalZone()
	if warning != nil && job.Zone == substitute {
		e.note("%s", clean(warning.Error()))
	}
}

// addJobInput takes a value of -in if it names files of an earlier job. parse reads replacement strings.
func (o *submitOptions) addJobInput(value string, parse func(string) word) (taken bool) {
	job, pattern, found := strings.Cut(value, ":")
	if !found || !slices.Contains(slices.Concat(o.after, o.afterAny), job) {
		return false
	}
	o.jobInputs = append(o.jobInputs, jobInput{job, parse(filepath.ToSlash(pattern))})
	return true
}

// findJobs completes the ids of -after and -after-any.
func (o *submitOptions) findJobs(ctx context.Context, c *client.Client) (err error) {
	o.jobs = map[string]tasks.ID{}
	for _, text := range slices.Concat(o.after, o.afterAny) {
		if o.jobs[text], err = findID(ctx, c, text); err != nil {
			return err
		}
	}
	return nil
}

// jobInputsOf returns the files of earlier jobs for an input of map, or for the task of submit.
func (o *submitOptions) jobInputsOf(in *mapInput) []tasks.JobInput {
	return each(o.jobInputs, func(j jobInput) tasks.JobInput {
		return tasks.JobInput{Job: o.jobs[j.job], Pattern: j.pattern.Fill(in, patternQuoter.Replace)}
	})
}

// idsOf returns the ids of jobs, after findJobs.
func (o *submitOptions) idsOf(jobs []string) *[]tasks.ID {
	ids := each(jobs, func(job string) tasks.ID { return o.jobs[job] })
	return &ids
}

// paceFlags defines -halt and -pause. what names the tasks.
func (o *submitOptions) paceFlags(f *flagSet, what string) {
	f.add(funcValue(func(s string) (err error) { o.haltText = s; o.halt, err = tasks.ParseHalt(s); return err }), "halt",
		"start no more "+what+" after N failures, `now|soon,fail=N|N%`: now stops running tasks, soon lets them end. success=N and done=N count successful and ended tasks instead. N% is a share of all "+what+" (default: never)")
	f.duration(&o.pause, "pause", "wait `DURATION` after the end of a task before the next starts in its place; without -j, one task runs at a time")
}
