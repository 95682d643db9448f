package jobflags

import (
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/tasks"
)

// SharedPart returns what all tasks of the job have in common, as given by the flags. It doesn't
// read the input files. note receives warnings.
func (o *Job) SharedPart(note func(string)) (taskbuild.Shared, error) {
	var t tasks.Task
	if err := o.setProgram(&t, note); err != nil {
		return taskbuild.Shared{}, err
	}
	return o.SharedWith(t, note)
}

// SharedWith is like SharedPart, but starts from t, whose program is already set. t may have other
// fields from a -task file.
func (o *Job) SharedWith(t tasks.Task, note func(string)) (none taskbuild.Shared, _ error) {
	if o.outsideErr != nil && !o.HasProject() { // with -colsep, map reads these flags after CheckRest
		return none, o.outsideErr
	}

	o.setEnvironment(&t)
	o.setCheckpoint(&t)
	o.setOutputs(&t)
	if err := o.setImage(&t); err != nil {
		return none, err
	}
	if err := o.setSetup(&t); err != nil {
		return none, err
	}

	s := o.PackingRules(note)
	s.Task = t
	s.Files = o.Inputs
	s.SetupFiles = o.SetupInputs
	s.SetupIsFinal = o.Setup.Line == ""
	s.Code, _ = o.splitCallee()
	s.OutDir = o.OutDir
	s.Detached = o.Detach
	o.setProject(&s)
	return s, nil
}

// PackingRules returns a taskbuild.Shared that has no task or files yet, only the flags' rules for
// selecting and naming files.
func (o *Job) PackingRules(note func(string)) taskbuild.Shared {
	s := taskbuild.Shared{Filter: o.filter(), Relative: o.Relative, Script: o.Script, Note: note}

	s.Terms.Files = "-in"
	s.Terms.SetupFiles = "-setup-in"
	s.Terms.Script = "-file"
	s.Terms.Code = o.CalleeFlag()
	s.Terms.Stdin = "-stdin"
	s.Terms.Gitignore = "-gitignore"
	return s
}

// Finder returns a builder that is only for finding files. Its searches don't affect the hints
// about -exclude.
func (o *Job) Finder() *taskbuild.Builder { return taskbuild.New(o.PackingRules(nil)).Clone() }

// Read reads the files that all tasks share, and returns the builder for the tasks. Afterwards,
// Inputs and SetupInputs list the matching files instead of the globs.
func (o *Job) Read(s taskbuild.Shared) (*taskbuild.Builder, error) {
	b := taskbuild.New(s)
	if err := b.Read(); err != nil {
		return nil, err
	}
	if !o.FilesFollow {
		b.Filter.ReportUnmatched(b.Note)
	}

	o.Inputs = b.Files
	o.SetupInputs = b.SetupFiles
	if b.SetupHasSharedFiles() {
		for i, j := range o.JobInputs {
			o.JobInputs[i].ForSetup = !j.Pattern.HasReplacement()
		}
	}
	return b, nil
}
