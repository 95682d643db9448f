package jobflags

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// ProjectOptions holds the values of -project and its related flags. It is only used as part of
// Files.
type ProjectOptions struct {
	project     bool
	projectRoot string
	projectMax  cmdflag.SizeValue
	always      bool
	inheritsEnv bool
	discard     []string
	cacheDirs   []string

	Inherited inherited.Variables // set by InheritVariables

	located    *tasks.Project // set by LocateProject
	ownOutputs []fs.FileInfo
	warn       func(string)
}

// ProjectFlags defines -project, which runs tasks in a copy of the current directory, its related
// flags, and -local.
func (o *Job) ProjectFlags(f *cmdflag.Set) {
	f.StartGroup("Your directory")
	f.Bool(&o.project, "project", "run each task in a copy of the current directory, and apply its changes to your directory if it succeeds. Implies -trusted")
	f.Bool(&o.always, "always", "with -project, apply a task's changes whatever its exit status")
	f.List(&o.discard, "discard", "discard changes to files that match `PATTERN`, such as a cache that every task rewrites; patterns work as in -exclude (repeatable)")
	f.Bool(&o.inheritsEnv, "inherit-env", "with -project, give tasks your environment variables, except for credentials and those that describe this host. This is the default unless the pool is open; switch it off with -inherit-env=false")
	f.Text(&o.projectRoot, "project-root", "upload `DIR`, a directory above the current one, but still run the command in your current subdirectory. With ., paths such as ../data mean the worker's own files. Implies -project")
	f.Add(&o.projectMax, "project-max", "refuse to upload a project larger than `SIZE`; if you set this explicitly, a task also fails if its changes exceed SIZE")
	f.Bool(&o.Local.Private, "local", "run on this host without a pool, using a private agent inside this process")
}

// CacheDirFlag defines -cache-dir, which only single commands have. Call it right after ProjectFlags.
func (o *Job) CacheDirFlag(f *cmdflag.Set) {
	f.List(&o.cacheDirs, "cache-dir", "with -project, leave `DIR`, such as target or node_modules, on the worker for the next job instead of copying it; -out can name files in it (repeatable)")
}

// HasProject reports whether -project was given or implied.
func (o *ProjectOptions) HasProject() bool { return o.project || o.projectRoot != "" }

// IsInCacheDir reports whether a local file is at or below a -cache-dir. Call it after LocateProject.
func (o *ProjectOptions) IsInCacheDir(file string) bool {
	if o.located == nil {
		return false
	}

	name, isInside := projectdir.NameOf(o.located, file)
	return isInside && project.IsInCacheDir(o.located, name)
}

// checkProject rejects the flags that contradict -project.
func (o *Job) checkProject() error {
	switch {
	case o.Flags.IsSet("project-root") && o.projectRoot == "":
		return errors.New("-project-root is empty: expected a directory above the current one")
	case !o.HasProject() && o.Flags.IsSet("project-max"):
		return errors.New("-project-max needs -project")
	case !o.HasProject() && o.inheritsEnv:
		return errors.New("-inherit-env needs -project; hint: without a project, name variables with -env")
	case !o.HasProject() && o.always:
		return errors.New("-always needs -project; hint: without a project, use -out-always")
	case !o.HasProject() && len(o.discard) > 0:
		return errors.New("-discard needs -project; note: without a project, only -out files are downloaded")
	case !o.HasProject() && len(o.cacheDirs) > 0:
		return errors.New("-cache-dir needs -project")
	case !o.HasProject():
		return o.outsideErr
	case o.projectMax <= 0:
		return errors.New("invalid -project-max: expected a size above 0, such as 10GiB")
	}

	for _, pattern := range o.discard {
		if omit.CheckPatterns([]string{pattern}) != nil || strings.HasPrefix(pattern, "../") || strings.Contains(pattern, "{}") {
			return fmt.Errorf("invalid -discard %.80q: expected a pattern inside the project, such as .cache or *.log", pattern)
		}
	}

	o.Target.Trusted = true
	return o.whyNoProject()
}

// whyNoProject returns an error if the agent would refuse to run this job as a project. It checks a
// skeleton of the job, so that no files are read in vain.
func (o *Job) whyNoProject() error {
	s := tasks.Submission{Task: tasks.Task{Kind: tasks.Command, Added: tasks.Added{Project: &tasks.Project{}}, URL: o.Git}}
	s.Options = tasks.Options{Reuse: o.RunOptions.Reuse, Start: &tasks.Start{Every: o.Every}}
	if !o.IsList {
		s.Target = o.Target
	}

	if o.Flags.IsSet("dir") {
		s.Task.Dir = "/"
	}
	if len(o.Flags.Given("js", "func")) > 0 {
		s.Task.Kind = tasks.Function
	}
	if o.Flags.IsSet("checkpoint") && !o.Flags.IsSet("out") {
		s.Task.Checkpoint = &tasks.Checkpoint{}
	}

	if err := s.CheckProject(); err != nil {
		// The agent doesn't know that -project and -reuse may be implied by other flags.
		text := strings.TrimPrefix(err.Error(), tasks.ErrBadOptions.Error()+": ")
		if o.projectRoot != "" {
			text = strings.Replace(text, "-project", "-project-root", 1)
		}
		return errors.New(strings.Replace(text, "-reuse", o.TypedReuseFlag(), 1))
	}
	return nil
}

// checkLocal rejects the flags that contradict -local.
func (o *Job) checkLocal() error {
	if flag := o.LastingFlag(); o.Local.Private && flag != "" {
		return fmt.Errorf("-local can't be used with %s, because its agent ends with this command; hint: drop -local, and start an agent with: scagent agent", flag)
	}
	return o.Local.CheckPrivate(o.Flags)
}

// LocateProject finds the project's directory, if -project was given. Call it before SharedPart.
// joblog is the path of the -joblog file, and may be empty.
func (o *Job) LocateProject(e *cmdutil.Env, joblog string) error {
	if !o.HasProject() {
		return nil
	}

	p, err := projectdir.Locate(".", o.projectRoot)
	if err != nil {
		return cmdutil.UsageError{Err: fmt.Errorf("%s: %w", o.Flags.Given("project-root", "project")[0], err)}
	}
	if err := projectdir.SetCacheDirs(context.Background(), p, o.cacheDirs); err != nil {
		return cmdutil.UsageError{Err: fmt.Errorf("-cache-dir: %w", err)}
	}
	if o.ImageName() == "" { // programs of this host are unlikely to run in an image
		p.Programs = projectdir.ProgramsIn(p, e.Getenv("PATH"))
	}
	if joblog != "" {
		dir, _ := filetree.RealPath(filepath.Dir(joblog)) // any error is reported when the file is opened
		p.Joblog = filepath.Join(dir, filepath.Base(joblog))
	}

	o.located = p
	o.ownOutputs = OutputFiles(e)
	o.warn = e.WarnOf
	return nil
}

// OutputFiles returns the regular files to which the command's standard output and standard error
// are redirected.
func OutputFiles(e *cmdutil.Env) (files []fs.FileInfo) {
	for _, stream := range []io.Writer{e.Stdout, e.Stderr} {
		f, isFile := stream.(*os.File)
		if !isFile {
			continue
		}
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			files = append(files, info)
		}
	}
	return files
}

func (o *Job) setProject(s *taskbuild.Shared) {
	if o.located == nil {
		return
	}

	s.Task.Project = o.located
	s.Task.Always = o.always
	s.Task.Discard = omit.Resolve(omit.Dir{Path: o.located.Path, Name: "."}, o.discard)
	s.Project = &taskbuild.Project{Outputs: o.ownOutputs, KeepsChanges: true, Warn: o.warn}
	s.Project.LeavesRestToWorker = o.projectRoot == "." || o.projectRoot == "./"

	if o.Flags.IsSet("project-max") {
		s.Project.MaxBytes = int64(o.projectMax)
	}
}

// ExplainSize adds hints to the error for a project that is too large. It returns other errors
// unchanged.
func ExplainSize(e *cmdutil.Env, err error) error {
	large, ok := errors.AsType[*projectdir.TooLargeError](err)
	if !ok {
		return err
	}

	var flags, remedies []string
	for _, pattern := range large.Exclude {
		flags = append(flags, "-exclude", pattern)
	}
	if !large.HasTooManyEntries() && e.Command != "retry" {
		remedies = append(remedies, fmt.Sprintf("to upload everything, add -project-max %dGiB", large.Bytes>>30+1))
	}

	if len(flags) > 0 {
		remedies = append(remedies, "upload less with: "+e.LineWith(flags...))
	} else {
		remedies = append(remedies, "upload less with -exclude PATTERN or -gitignore")
	}
	return fmt.Errorf("%w; hint: %s", err, strings.Join(remedies, "; hint: "))
}

// WorksAsProject reports whether -project could be added to the job, with the tasks still finding
// their files under the same names. It is false if the job already has -project.
func (o *Job) WorksAsProject() bool {
	if o.HasProject() || o.hasTaskFile() || o.whyNoProject() != nil {
		return false
	}
	if _, err := projectdir.Locate(".", ""); err != nil {
		return false
	}

	isRenamed := func(in transfer.InputFile) bool { return filepath.ToSlash(filepath.Clean(in.Path)) != in.Name }
	return !slices.ContainsFunc(o.SentFiles(), isRenamed)
}
