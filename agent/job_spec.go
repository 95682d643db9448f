package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
)

// JobSpec describes a job for Jobs.Submit and Jobs.SubmitBatch.
type JobSpec struct {
	// Task is what to run, including its Setup and Outputs. Its Kind defaults to tasks.Command.
	Task tasks.Task
	// Target selects the workers. Default: any one worker.
	Target tasks.Target
	// Options control timeouts, retries and the like. Unlike in a tasks.Submission, zero fields
	// select their defaults. WaitWorkers defaults to tasks.DetachedWait (7 days).
	Options tasks.Options
	// KeepHere stores the job on this agent even if the pool has keepers. Default: false.
	KeepHere bool

	// Project runs each task in a copy of a local directory, like the flag -project. To apply the
	// tasks' changes, call Jobs.Fetch with that directory. With a Project, File.Name defaults to
	// the file's path in the project. Default: none.
	Project *Project

	// Files are uploaded into each task's work directory, like the flag -in.
	Files []File
	// SetupFiles, if set, are the only files that Task.Setup sees, like the flag -setup-in. The
	// tasks get them too, in addition to Files. For a git task, the setup also sees the commit,
	// unless Setup.WithoutCommit is set. SetupFiles requires Task.Setup.
	SetupFiles []File
	// Exclude lists patterns of files to leave out when a directory is uploaded, like the flag
	// -exclude.
	Exclude []string
	// Gitignore leaves out .git and the files that git ignores.
	Gitignore bool
	// CopyLinks uploads the target of a symbolic link instead of the link itself, if the link
	// points outside the uploaded directory.
	CopyLinks bool

	// Image is the container image for the task and its setup, such as images.Named("node:26").
	// Default: Task.Image.
	Image ImageSource
}

// Project is a local directory that is uploaded with a job, so that each task runs in a copy of it.
// See JobSpec.Project.
type Project struct {
	// Dir is the directory to upload, and the one in which the tasks start. Default: the current
	// directory.
	Dir string
	// Root, if set, is a parent of Dir to upload instead, like the flag -project-root. The tasks
	// still start in Dir. "." also says that the files around the project are the worker's own.
	Root string
	// MaxBytes limits the size of the project. If it is set, it also limits the size of each task's
	// changes. Default: 2 GiB.
	MaxBytes int64
	// CacheDirs lists directories that stay on the worker, like the flag -cache-dir. They are relative
	// to Dir. Tasks that share one take turns, so it is meant for jobs with a single task.
	CacheDirs []string
}

// File is a local file or directory to upload into a task's work directory.
type File struct {
	// Path is the local path. It is taken literally, not as a glob pattern.
	Path string
	// Name is the slash-separated path that the file gets in the work directory, where "." is the
	// work directory itself. Default: the last element of Path.
	Name string
}

// ImageSource is a container image that has not been fetched yet. Package agent/images provides
// implementations, such as images.Named.
type ImageSource interface {
	// Fetch is called by the agent. It stores the image's layers in the LayerStore, for each of the
	// given platforms that the image supports, and returns the image's description.
	Fetch(ctx context.Context, platforms []string, to api.LayerStore) (*tasks.Image, error)
}

// BatchItem describes one task of Jobs.SubmitBatch, by what it adds to the JobSpec.
type BatchItem struct {
	Argv  []string          // appended to Task.Argv
	Args  []json.RawMessage // appended to Task.Args
	Env   map[string]string // extra environment variables, which the setup doesn't get
	Files []File            // extra files, which the setup doesn't see
}

// RetrySpec lists what Jobs.Retry changes in a job before it runs the tasks again. Zero fields
// change nothing.
type RetrySpec struct {
	Argv  []string // a new command; in a batch, each item's Argv is appended
	Setup string   // a new shell command for the setup
	// Image is a new container image.
	Image ImageSource
	// Options replace the job's options where they are not zero. Start, Pace, Limits and Key can't
	// be changed.
	Options tasks.Options

	// Project uploads the job's project (see JobSpec.Project) again, in its current state. Only the
	// job's owner may set it.
	Project bool

	// SetupTimeout is a new time limit for the setup.
	SetupTimeout time.Duration

	// Env and SecretEnv add environment variables, or replace those with the same names. A variable
	// that was secret stays secret.
	Env, SecretEnv map[string]string

	// On, Except and Where select new workers, like the same fields of tasks.Target.
	On, Except []string
	Where      string

	// Files and SetupFiles replace the job's files that have the same names. The job's Exclude,
	// Gitignore and CopyLinks settings apply to them.
	Files, SetupFiles []File
	// Exclude adds to the job's patterns of files to leave out. If the job's record lacks its own
	// patterns, a retry that uploads a directory fails if Exclude is nil. Use an empty, non-nil
	// list to upload everything.
	Exclude []string
}

// filter returns the filter for the directories that a retry uploads. job records how the job's own
// directories were packed. That record can be incomplete.
func (s *RetrySpec) filter(job omit.Record, dirs []omit.Dir) (*omit.Filter, error) {
	if err := omit.CheckPatterns(s.Exclude); err != nil {
		return nil, fmt.Errorf("%w: %w", tasks.ErrBadOptions, err)
	}

	hasPatterns := job.Complete || s.Exclude != nil
	if len(dirs) > 0 && !hasPatterns {
		return nil, fmt.Errorf("%w: the job didn't record which files it excluded; hint: set RetrySpec.Exclude (an empty list excludes nothing)", tasks.ErrBadOptions)
	}
	return omit.New(s.Exclude, job), nil
}

// sparseOptions converts o to the options of a request. It omits the zero fields, so that they get
// their defaults.
func sparseOptions(o tasks.Options) (api.OptionsSpec, error) {
	// The conversion would hide invalid values of these fields.
	check := tasks.DefaultOptions()
	check.Need = o.Need
	check.Limits = o.Limits
	check.Slots = cmp.Or(o.Slots, check.Slots)
	if err := check.Validate(); err != nil {
		return api.OptionsSpec{}, err
	}

	s := api.OptionsSpecOf(o)
	omitIfZero(&s.Attempts, o.Attempts)
	omitIfZero(&s.RetryWaitSeconds, o.RetryWait)
	omitIfZero(&s.Slots, o.Slots)
	omitIfZero(&s.Need, o.Need)
	omitIfZero(&s.WaitWorkersSeconds, o.WaitWorkers)
	return s, nil
}

func omitIfZero[F any, V comparable](field **F, value V) {
	var zero V
	if value == zero {
		*field = nil
	}
}

// options returns the options of the request for a new job.
func (s *JobSpec) options() (api.OptionsSpec, error) {
	o := s.Options
	o.WaitWorkers = cmp.Or(o.WaitWorkers, tasks.DetachedWait)

	options, err := sparseOptions(o)
	if s.KeepHere {
		options.Keep = api.KeepHere
	}
	return options, err
}

// check validates the fields of s that never reach the job service, which checks the rest.
func (s *JobSpec) check() error {
	if len(s.SetupFiles) > 0 && s.Task.Setup == nil {
		return fmt.Errorf("%w: SetupFiles requires Task.Setup; hint: to upload files for the task itself, use Files", tasks.ErrBadTask)
	}
	if s.Task.Packed != nil {
		return fmt.Errorf("%w: a job's arguments must be JSON; hint: set Task.Args, or use Func.Enqueue", tasks.ErrBadTask)
	}
	if err := omit.CheckPatterns(s.Exclude); err != nil {
		return fmt.Errorf("%w: %w", tasks.ErrBadOptions, err)
	}
	return nil
}

// filter returns the filter for the directories of the job.
func (s *JobSpec) filter() *omit.Filter {
	record := omit.Record{Gitignore: s.Gitignore, Complete: true}
	if s.Project != nil {
		record.ProjectMax = s.Project.MaxBytes
	}
	if s.CopyLinks {
		record.Links = "copy"
	}
	return omit.New(s.Exclude, record)
}

// inputsOf converts lists of files to one list of inputs, and fills in the default names.
func inputsOf(files ...[]File) (inputs []transfer.InputFile) {
	for _, f := range slices.Concat(files...) {
		name := cmp.Or(f.Name, filepath.Base(f.Path))
		inputs = append(inputs, transfer.InputFile{Path: f.Path, Name: path.Clean(name)})
	}
	return inputs
}
