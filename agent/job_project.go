package agent

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// addProject adds the project p, which may be nil, to the part that all tasks of the job share. It
// must be called before s.inputsOf.
func (s *jobSender) addProject(p *Project, shared *taskbuild.Shared) (err error) {
	if p == nil {
		return nil
	}
	if s.project, err = projectdir.Locate(cmp.Or(p.Dir, "."), p.Root); err != nil {
		return fmt.Errorf("%w: Project: %w", tasks.ErrBadTask, err)
	}

	if err := projectdir.SetCacheDirs(context.Background(), s.project, p.CacheDirs); err != nil {
		return fmt.Errorf("%w: Project.CacheDirs: %w", tasks.ErrBadTask, err)
	}

	shared.Task.Project = s.project
	shared.Project = &taskbuild.Project{MaxBytes: p.MaxBytes, KeepsChanges: true, LeavesRestToWorker: p.Root == "."}
	return nil
}

// inputsOf converts files to inputs with default names. In a job with a project, a file without a
// Name keeps its path instead of getting its base name.
func (s *jobSender) inputsOf(files []File) []transfer.InputFile {
	inputs := inputsOf(files)
	for i, f := range files {
		if s.project != nil && f.Name == "" {
			dir, _ := filetree.RealPath(filepath.Dir(f.Path)) // an error is reported later, when the file is packed
			inputs[i].Name = filepath.Join(dir, filepath.Base(f.Path))
		}
	}
	return inputs
}

// sharedOfRetry returns the settings for packing the files of a retry, including the job's project.
func (s *jobSender) sharedOfRetry(ctx context.Context, id tasks.ID, spec *RetrySpec, preview *api.RetryPreview) (taskbuild.Shared, error) {
	s.project = preview.Project
	shared := taskbuild.Shared{Task: tasks.Task{Added: tasks.Added{Project: s.project}}}
	if !spec.Project {
		return shared, nil
	}

	// The project's path comes from the stored job. Check the job's owner, because another user
	// could have put any directory there.
	job, err := s.jobs.Get(ctx, id)
	if err != nil {
		return shared, err
	}
	if s.project == nil || !s.jobs.identity().Owns(job.Owner, "") {
		return shared, fmt.Errorf("%w: the job has no project, or belongs to another user; hint: submit it again with JobSpec.Project", tasks.ErrBadOptions)
	}

	shared.Project = &taskbuild.Project{MaxBytes: omit.ParseRecord(preview.Packing).ProjectMax}
	shared.ByHash = true
	return shared, nil
}

// identity returns the owner of the jobs that this program submits.
func (j Jobs) identity() ownership.Identity {
	return ownership.Identity{Owner: j.a.queue.owner, Hosts: j.a.ownerHosts()}
}
