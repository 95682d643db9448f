package jobflags

import (
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/tasks"
)

// SharedPart returns the part of the job that the flags describe. It reads no input file. note gets warnings.
func (o *Job) SharedPart(note func(string)) (taskbuild.Shared, error) {
	var t tasks.Task
	if err := o.setProgram(&t, note); err != nil {
		return taskbuild.Shared{}, err
	}
	return o.SharedWith(t, note)
}

// SharedWith is SharedPart for a task that has its program, and may have other fields from the file of -task.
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

// PackingRules returns a job without a task and without files, which selects and names files as the flags say.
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

// Finder returns a builder that only looks for files. Its searches cause no hints about -exclude.
func (o *Job) Finder() *taskbuild.Builder { return taskbuild.New(o.PackingRules(nil)).Clone() }

// Read reads the shared files of a job. From then on the flags have the files that their patterns match.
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
