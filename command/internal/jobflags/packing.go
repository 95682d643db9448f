package jobflags

import (
	"fmt"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
)

// filter returns the filter for -exclude and -gitignore.
func (o *Files) filter() *omit.Filter {
	if o.omit == nil {
		record := omit.Record{Gitignore: o.gitignore, Links: o.links, Relative: o.Relative, Complete: true}
		if o.HasProject() {
			record.ProjectMax = int64(o.projectMax)
		}
		o.omit = omit.New(o.Exclude, record)
	}
	return o.omit
}

// PackLike makes a retry select and name its files the way the original job did. The retry's own
// -exclude patterns are added to the job's. in and setupIn are the values of -in and -setup-in, and
// replace any that o had parsed before.
func (o *Files) PackLike(job omit.Record, hasProject bool, in, setupIn []string) error {
	*o = Files{Relative: job.Relative, Exclude: o.Exclude, omit: omit.New(o.Exclude, job)}
	o.project = hasProject

	err := o.addAllInputs(in, setupIn)
	if err != nil && o.Relative {
		return fmt.Errorf("the job was submitted with -relative: %w", err)
	}
	return err
}

func (o *Files) addAllInputs(in, setupIn []string) error {
	for _, value := range in {
		if err := o.addInputTo(&o.Inputs, value); err != nil {
			return err
		}
	}

	for _, value := range setupIn {
		if err := o.addInputTo(&o.SetupInputs, value); err != nil {
			return err
		}
	}
	return nil
}

// Packing returns a record of how the job's files were selected and named. shared lists the files
// that all its tasks get.
func (o *Files) Packing(shared []transfer.InputFile) omit.Record {
	return o.filter().Record(transfer.DirsOf(shared))
}

// PackingText returns the result of Packing as text, which submit and map store with the job for a
// later retry. It is empty if no flag about files was given.
func (o *Job) PackingText() string {
	if len(o.Flags.Given("in", "setup-in", "file", "exclude", "gitignore", "links", "relative", "project", "project-root")) == 0 {
		return ""
	}

	record := o.Packing(o.SentFiles())
	if o.FilesFollow {
		record = record.WithUnknownDirs()
	}
	return record.String()
}
