package environment

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/exec/lazyfs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/mask"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/taskerr"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// This file contains the extra handling for snapshots, which are images of the submitter's own
// software (-image mine).

// enterSnapshot does the part of enter that only snapshots need. A snapshot's files are at the same
// paths as on the submitter's host, where the task's own mounts could hide them.
func (img *image) enterSnapshot(d *workdir.Dir, box *sandbox.Image) {
	box.KeepsTmp = true
	box.HomeLinks = d.CachePlaces()
	if img.View != nil {
		box.SetView(img.View)
	}
}

// running wraps do, which runs programs in the image after enter has been called. For a snapshot,
// the wrapper mounts the installations inside the project and calls do through GuardReads. For any
// other image, or a nil img, running returns do itself.
func (img *image) running(ctx context.Context, a *execution.Attempt, do func(*workdir.Dir, *process.Spec) tasks.Outcome) func(*workdir.Dir, *process.Spec) tasks.Outcome {
	if img == nil || img.Listing == nil {
		return do
	}

	return func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		removeMountPoints := img.showInstallationsInProject(a.Task, s.Box)
		defer removeMountPoints()

		return GuardReads(ctx, a, s, func() tasks.Outcome { return do(d, s) })
	}
}

// forSetup returns a handle on the image that stays valid until release is called, because a setup
// may outlive the attempt that started it. img may be nil.
func (img *image) forSetup(a *execution.Attempt) (_ *image, release func()) {
	if img == nil || img.View == nil {
		return img, func() {}
	}

	unpacked := *img.Image
	unpacked.View = img.View.Another(a)

	own := *img
	own.Image = &unpacked
	return &own, unpacked.View.Close
}

// GuardReads calls run, which runs the program of s or makes a function call in that program. If a
// file of the image couldn't be downloaded meanwhile, GuardReads reports the attempt as lost,
// whatever run returned. The exception is an attempt that failed after ctx had ended.
func GuardReads(ctx context.Context, a *execution.Attempt, s *process.Spec, run func() tasks.Outcome) tasks.Outcome {
	use := ViewOf(s)
	if use == nil {
		return run()
	}

	use.WorkFor(a)
	out := run()

	err := use.Failure()
	wasStopped := ctx.Err() != nil && out.Code != tasks.OK
	if err == nil || wasStopped {
		return out
	}

	lost := unreadOutcome(a, err)
	lost.Started, lost.Finished = out.Started, out.Finished
	return lost
}

// NoteMisses records in out.Cause.MissedPaths the paths that a task looked for but didn't find in
// its snapshot. It does so only if the program or setup ended by itself or timed out. use may be
// nil.
func NoteMisses(use *lazyfs.Use, t *tasks.Task, out *tasks.Outcome) {
	ends := []tasks.Code{tasks.OK, tasks.Exit, tasks.Signalled, tasks.Failed, tasks.NotFound, tasks.NotExecutable, tasks.SetupFailed, tasks.Timeout}
	if use == nil || !slices.Contains(ends, out.Code) {
		return
	}

	if report := use.ReportMisses(t.Image.Digest, out.Code == tasks.OK); report != "" {
		cause := out.Cause.OrZero()
		cause.MissedPaths = mask.Text(report, t.SecretEnv)
		out.Cause = &cause
	}
}

// ViewOf returns the view through which the program of s downloads its image's files on demand, or
// nil if it has none.
func ViewOf(s *process.Spec) *lazyfs.Use {
	if s.Box == nil || s.Box.Image == nil {
		return nil
	}

	use, _ := s.Box.Image.View().(*lazyfs.Use)
	return use
}

func unreadOutcome(a *execution.Attempt, err error) tasks.Outcome {
	out := tasks.Outcome{Code: tasks.Lost, Fault: tasks.FaultWorker, Cause: &tasks.Cause{Code: tasks.CauseUnreadFile}}
	reason := err.Error()

	switch {
	case errors.Is(err, taskerr.ErrStoreFull), errno.DiskFull(err):
		reason = "the disk with this worker's state directory is full"
	case errors.Is(err, taskerr.ErrBlobNotFound):
		reason = a.Caller + " has no intact snapshot; hint: run \"scagent cache -clear\" on the submitting host, then resubmit the job"
	case errors.Is(err, catalog.ErrDamaged):
		reason = "the snapshot is damaged; hint: run \"scagent cache -clear\" on the submitting host, then resubmit the job"
	}

	out.Text = phrase.Line(fmt.Sprintf("can't download a file from the image: %s", reason))
	return out
}

// showInstallationsInProject makes box mount the snapshot's installations, such as .venv, that are in
// the project directory but weren't uploaded with it. The mount points exist only while the program
// runs, so that they aren't treated as changes to the project.
func (img *image) showInstallationsInProject(t *tasks.Task, box *sandbox.Box) (removeMountPoints func()) {
	if box.Project == nil {
		return func() {}
	}
	project, err := os.OpenRoot(filepath.Join(box.Dir, box.Project.Sub))
	if err != nil { // the sandbox will report the error
		return func() {}
	}

	var made []string
	for _, section := range img.Listing.Sections {
		name := nameInProject(t.Project, section.Path)
		if name == "" || !isMissingOrEmpty(project, name) {
			continue
		}

		made = append(made, makeDirs(project, name)...)
		box.Project.Uncovered = append(box.Project.Uncovered, section.Path)
	}

	return func() {
		for _, name := range slices.Backward(made) {
			project.Remove(name) // fails if the task has put files there
		}
		project.Close()
	}
}

// nameInProject returns the path at relative to the project directory, or "" if it isn't inside the
// project.
func nameInProject(p *tasks.Project, at string) string {
	for _, top := range p.Paths() {
		if name, isBelow := strings.CutPrefix(at, top+"/"); isBelow && filepath.IsLocal(name) {
			return name
		}
	}
	return ""
}

func isMissingOrEmpty(root *os.Root, name string) bool {
	entries, err := fs.ReadDir(root.FS(), name)
	return errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0
}

// makeDirs creates the directory name and its missing parents, and returns the directories that it
// created, parents first. It ignores errors, because the sandbox reports a missing directory.
func makeDirs(root *os.Root, name string) (made []string) {
	if name == "." {
		return nil
	}

	made = makeDirs(root, path.Dir(name))
	if err := root.Mkdir(name, 0o755); err == nil {
		made = append(made, name)
	}
	return made
}
