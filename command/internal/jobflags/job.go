package jobflags

import (
	"cmp"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/query"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Job holds the values of the shared flags. Parsing them doesn't contact an agent, and opens no
// file except the -options file. Methods are defined on Job, rather than on one of its groups, if
// they need several groups or must know which flags were given.
type Job struct {
	cmdutil.Common

	Program
	Files
	Results
	Environment
	Placement
	Limits
	Start

	IsList     bool // the job is a list of tasks, as with map, each for one worker
	DryRun     bool
	JSONStream bool

	// Notify, if set, receives the messages about preparing the job, which otherwise go to standard
	// error.
	Notify func(text string)

	preset optionsFile
}

// Defaults sets the default values of the flags.
func (o *Job) Defaults() {
	o.RunOptions = tasks.DefaultOptions()
	o.RunOptions.GiveUp = tasks.DefaultGiveUp
	o.links = "keep"
	o.OutDir = "."
	o.projectMax = project.DefaultMaxBytes
	o.env = map[string]string{}
}

// WithFlags defines the flags for a task's files, variables and directory. each completes the help
// for -out-dir, by saying where the files of several tasks go.
func (o *Job) WithFlags(f *cmdflag.Set, each string) {
	f.Add(cmdflag.FuncValue(o.AddInput), "in", "`FILE|GLOB[:NAME]`: upload these files or directories to the task's work directory; put a GLOB in quotes. If there are several files, NAME is the directory to put them in (repeatable)")
	f.Bool(&o.Relative, "relative", "upload -in and -setup-in files under their relative paths, unless you give a NAME. Also create the parent directories of each -out on the worker")
	f.List(&o.Exclude, "exclude", "skip files that match `PATTERN` when uploading the project and -in directories. A name matches at any depth. A pattern with a slash is a path from the top directory, in which ** matches any number of directories (repeatable)")
	f.Bool(&o.gitignore, "gitignore", "skip .git and the files that git ignores when uploading the project and -in directories; requires git on this host")
	f.Choice(&o.links, "links", "`keep|copy`: for symbolic links that point outside the project or an -in directory, either keep the links or upload the files that they point to")
	f.Add(cmdflag.FuncValue(o.outputAdder(outputs.Plain)), "out", "download the files that match `GLOB` from the work directory or, failing that, from -dir (repeatable). Files from a failed task get the suffix .failed")
	f.Add(cmdflag.FuncValue(o.outputAdder(outputs.Always)), "out-always", "like -out, but files that match `GLOB` keep their names even if the task fails; useful for test reports and logs (repeatable)")
	f.Add(cmdflag.FuncValue(o.outputAdder(outputs.Temp)), "out-temp", "leave the files that match `GLOB` on the worker, for later jobs to use with -in ID:GLOB. If the files are lost, the task runs again (repeatable)")
	f.Text(&o.OutDir, "out-dir", "download the -out files to `DIR`; "+each)
	o.EnvFlags(f)
	f.Add(cmdflag.FuncValue(o.setDir), "dir", "run in the directory `DIR` on the worker, which must be an absolute path")
	f.Bool(&o.ownHome, "own-home", "give the task and its setup a HOME outside the work directory; in an image, this is the home directory of the image's user")
	f.Bool(&o.hostHome, "host-home", "set HOME to the real home directory of the user that the task runs as, like ssh does; by default, ~ is the work directory")
	o.ImageFlag(f)
	o.inImageFlags(f)
	o.setupFlags(f)
	o.checkpointFlags(f)
}

// valueOf returns the value of a flag, whose name must include the dash.
func (o *Job) valueOf(flag string) string {
	return o.Flags.Std.Lookup(flag[1:]).Value.String()
}

// hasTaskFile reports whether -task was given. The task file may supply settings that other flags
// depend on.
func (o *Job) hasTaskFile() bool { return o.Flags.IsSet("task") }

// CheckRest makes the checks of the flags that KindOf, CheckCallee, CheckGit and CheckStart leave out.
func (o *Job) CheckRest() error {
	if err := cmp.Or(o.checkText(), o.CheckImage(), o.checkSetup(), o.checkCheckpoint(), o.Target.Validate(), o.RunOptions.Validate(), cmdflag.CheckWhere(o.Flags, o.Target.Where)); err != nil {
		return err
	}

	if err := cmp.Or(o.checkProject(), o.checkLocal()); err != nil {
		return err
	}
	if err := o.CheckSecretEnv(); err != nil {
		return err
	}
	if err := o.checkEnvironmentFlags(); err != nil {
		return err
	}

	if o.Target.Prefer != "" {
		if _, err := query.CompilePreference(o.Target.Prefer); err != nil {
			return fmt.Errorf("-prefer: %w", err)
		}
	}
	if err := omit.CheckPatterns(o.Exclude); err != nil {
		return err
	}

	if advice, sure := o.Unquoted(); sure {
		return errors.New(advice)
	}

	switch {
	case o.Flags.IsSet("out-dir") && len(o.Flags.Given("out", "out-always", "out-temp", "task", "project", "project-root")) == 0:
		return ErrOutDirAlone
	case o.Flags.IsSet("out-temp") && o.RunOptions.AtMostOnce():
		return errors.New("-out-temp can't be used with -attempts 1, because a task reruns if its files are lost; hint: use -out instead")
	case o.Flags.IsSet("detach") && o.Detach && o.DryRun && !o.RunOptions.Reuse:
		return errors.New("-detach can't be used with -dry-run; hint: drop -detach to see what would run")
	}
	return nil
}

// checkText rejects values that are not UTF-8 where text is required. Arguments, variables and
// file names may have any bytes.
func (o *Job) checkText() error {
	for _, flag := range o.Flags.Given("js", "func", "py", "node", "git", "interpreter", "where", "prefer", "on", "except") {
		if v := o.valueOf(flag); !utf8.ValidString(v) {
			return fmt.Errorf("invalid %s %q: expected UTF-8", flag, phrase.Shorten(v, 80))
		}
	}
	if o.CallsFunction() {
		for i, a := range o.Operands {
			if !utf8.ValidString(a) {
				return fmt.Errorf("argument %d (%q) isn't valid UTF-8, which JSON requires", i+1, phrase.Shorten(a, 80))
			}
		}
	}
	return nil
}
