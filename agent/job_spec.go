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
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
)

// JobSpec describes a job for Jobs.Submit and Jobs.SubmitBatch.
type JobSpec struct {
	// Task is the work, with its Setup and its Outputs. The default of its Kind is tasks.Command.
	Task tasks.Task
	// Target selects the workers. Default: any one.
	Target tasks.Target
	// Options have their defaults in zero fields. The default of WaitWorkers is tasks.DetachedWait.
	Options tasks.Options
	// KeepHere stores the job at this agent even if the pool has keepers.
	KeepHere bool

	// Project runs each task in a copy of a directory, as with -project. Jobs.Fetch into that directory applies the changes.
	// The default name of a File is then its path in the project.
	Project *Project

	// Files are put into the work directory, as with -in.
	Files []File
	// SetupFiles are what Task.Setup sees in place of Files, as with -setup-in. Tasks get them too. The setup of a
	// repository also sees the commit, unless it has WithoutCommit.
	SetupFiles []File
	// Exclude has patterns of files in directories that stay here, as with -exclude.
	Exclude []string
	// Gitignore leaves out .git and the files that git ignores.
	Gitignore bool
	// CopyLinks sends the target of a symbolic link that leads out of its directory, in place of the link.
	CopyLinks bool

	// Image is the container image of the task and its setup. Default: Task.Image.
	Image ImageSource
}

// Project is a directory of this host that travels with a job.
type Project struct {
	Dir      string // in which the tasks start; default: the current directory
	Root     string // a directory above Dir that travels in its place, as with -project-root
	MaxBytes int64  // of the project, and if it is set also of the changes of a task; default: 2 GiB
}

// File is a file or directory of this host for the work directory of a task.
type File struct {
	// Path is taken literally, not as a glob pattern.
	Path string
	// Name is its slash-separated path in the work directory; "." is that directory itself. Default: the last element of Path.
	Name string
}

// ImageSource is a container image that has not been fetched yet, such as a Named of package agent/images.
type ImageSource interface {
	// Fetch gives a store the layers for those of the platforms that the image has.
	Fetch(ctx context.Context, platforms []string, to api.LayerStore) (*tasks.Image, error)
}

// BatchItem has what one task of a batch adds to the JobSpec.
type BatchItem struct {
	Argv  []string          // follow Task.Argv
	Args  []json.RawMessage // follow Task.Args
	Env   map[string]string // the setup does not get these variables
	Files []File            // the setup does not see these files
}

// RetrySpec has the changes for Jobs.Retry. Zero fields change nothing.
type RetrySpec struct {
	Argv    []string // a new command; in a batch, the Argv of each item follows
	Setup   string   // a new line for the setup
	Image   ImageSource
	Options tasks.Options // without Start, Pace and Key

	// Project sends the directory of a job with JobSpec.Project as it is now. Only the owner of the job can.
	Project bool

	// SetupTimeout is a new time limit for the setup.
	SetupTimeout time.Duration

	// Env and SecretEnv replace the variables with the same names, or are added. A secret variable stays secret.
	Env, SecretEnv map[string]string

	On, Except []string // as in tasks.Target
	Where      string

	// Files and SetupFiles replace those of the job with the same names. The job's Exclude, Gitignore and CopyLinks apply.
	Files, SetupFiles []File
	// Exclude adds patterns to those of the job. A job may have no record of what it left out, as with keepers of release 4.
	// Directories are then rejected if Exclude is nil; an empty list sends all their files.
	Exclude []string
}

// filter returns the filter for the directories of a retry. job says how those of the job were packed.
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

// sparseOptions returns the options of a request in which the zero fields of o are absent.
func sparseOptions(o tasks.Options) (api.OptionsSpec, error) {
	// The conversion would hide invalid values of these fields.
	check := tasks.DefaultOptions()
	check.Need = o.Need
	check.Limits = o.Limits
	check.Slots = cmp.Or(o.Slots, check.Slots)
	if err := check.Validate(); err != nil {
		return api.OptionsSpec{}, err
	}

	s := schema.OptionsSpecOf(o)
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
		options.Keep = schema.KeepHere
	}
	return options, err
}

// check rejects what the job service would not see.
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

// inputsOf returns files with their default names.
func inputsOf(files ...[]File) (inputs []transfer.InputFile) {
	for _, f := range slices.Concat(files...) {
		name := cmp.Or(f.Name, filepath.Base(f.Path))
		inputs = append(inputs, transfer.InputFile{Path: f.Path, Name: path.Clean(name)})
	}
	return inputs
}
