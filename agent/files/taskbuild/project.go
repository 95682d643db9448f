package taskbuild

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/delivery/saved"
	"github.com/scagent/scagent/agent/files/dependencies"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/aspect/outside"
	"github.com/scagent/scagent/tasks/project"
)

// Project says how the directory of Task.Project is sent.
type Project struct {
	MaxBytes int64 // the size limit, or 0 for the default
	Outputs  []fs.FileInfo

	// KeepsChanges makes a failed task return its changes, so that they can be fetched later
	// (see project.KeptChanges).
	KeepsChanges bool

	// LeavesRestToWorker says that everything around the project means the worker's own files.
	LeavesRestToWorker bool

	Warn func(string) // receives warnings that results may be wrong; defaults to Shared.Note
}

// readProject lists the project.
func (b *Builder) readProject() (err error) {
	if b.Project == nil {
		return nil
	}

	b.located = b.Task.Project
	b.findNamedRepositories()
	if b.Listing, err = b.scanProject(context.Background()); err != nil {
		return err
	}

	saved.RemoveExpired(b.located.Path)
	if dir := inplace.OpenConflicts(b.located); dir != "" {
		b.Note(dir + " contains files from earlier conflicts; hint: compare them with yours, then delete that directory")
	}

	if b.Project.MaxBytes > 0 {
		project.SetMaxBytes(&b.Task, b.Project.MaxBytes)
	}

	if b.Project.KeepsChanges {
		project.KeepChanges(&b.Task)
	}

	b.noteStoredPath()
	b.Task.Project = b.Listing.Project
	b.noteSurroundings()
	return nil
}

// noteSurroundings tells the workers what the paths that leave the project mean.
func (b *Builder) noteSurroundings() {
	if b.Project.LeavesRestToWorker {
		outside.LeaveToWorker(&b.Task)
		return
	}

	outside.SetWorkTree(&b.Task, projectdir.RepositoryAbove(b.located.Path))
	if b.Task.Callee == nil {
		outside.SetDependencies(&b.Task, dependencies.OfManifests(b.Listing))
	}
}

// packProject queues the parts of the project for their upload.
func (b *Builder) packProject() (err error) {
	if b.Project == nil {
		return nil
	}

	b.parts, err = b.packer.PackProject(b.Listing, b.setupSeesProject())
	return err
}

func (b *Builder) setupSeesProject() bool {
	return b.setupHasFiles || b.Task.Setup != nil && !b.Task.Setup.Apart
}

// noteStoredPath tells the scheduler and the workers where the project's path is in use.
func (b *Builder) noteStoredPath() {
	file, isBuiltOnWorker := b.Listing.FindStoredPath()
	project.SetPathStoredIn(&b.Task, file)
	project.SetBuiltOnWorker(&b.Task, isBuiltOnWorker)
}

func (b *Builder) scanProject(ctx context.Context) (*projectdir.Listing, error) {
	// Finish interrupted deliveries first, so that a task doesn't get half of an earlier result.
	notes, err := inplace.Finish(ctx, b.located.Path)
	for _, n := range notes {
		b.Note(n.Text)
	}
	if err != nil {
		return nil, err
	}

	options := projectdir.Options{Filter: b.Filter, MaxBytes: b.Project.MaxBytes, Outputs: b.Project.Outputs, Note: b.Note, Warn: b.Project.Warn}
	options.Apart = b.namedRepositories
	if b.Task.Callee == nil { // not for calls, because a warm process restores files from the parts
		options.Apart = b.filesOfSetup()
		maps.Copy(options.Apart, b.namedRepositories)
	}

	located := *b.located
	located.Umask = transfer.Umask()
	return projectdir.Scan(located, options)
}

// RenewProject scans and uploads the project again, so that later function calls get its current
// contents. Their setup keeps its old files. Call it after Upload. It returns the hashes of the
// uploaded parts, which the caller must release.
func (b *Builder) RenewProject(ctx context.Context) (hashes []string, _ error) {
	listing, err := b.scanProject(ctx)
	if err != nil {
		return nil, err
	}

	present, others := project.Divide(&b.Task)
	p := &transfer.Packer{Note: b.Note, SendsManifests: true, PresentParts: present}
	parts, err := p.PackProject(listing, b.setupSeesProject())
	if err != nil {
		return nil, err
	}
	if err := p.SendUploads(ctx, b.store); err != nil {
		return nil, err
	}

	b.Listing = listing
	b.Task.Project = listing.Project
	b.noteStoredPath()
	b.Task.Inputs = append(others, parts...)
	return p.Uploaded, nil
}

// findNamedRepositories records each .git that is listed with -in, and so is uploaded unchanged.
func (b *Builder) findNamedRepositories() {
	b.namedRepositories = map[string]bool{}
	for _, f := range b.Files {
		if name, _ := projectdir.NameOf(b.located, f.Path); path.Base(name) == ".git" {
			b.namedRepositories[name] = true
		}
	}
}

// filesOfSetup returns the files of the project that tasks get through their setup, which may change them.
func (b *Builder) filesOfSetup() map[string]bool {
	names := map[string]bool{}
	for _, f := range b.SetupFiles {
		if name, _ := projectdir.NameOf(b.Task.Project, f.Path); name == f.Name && !transfer.IsDir(f) {
			names[name] = true
		}
	}
	return names
}

// nameScript sets the task's name so that a script inside the project runs at its usual path, where
// it can find the files next to it.
func (b *Builder) nameScript() {
	t := &b.Task
	if t.Project == nil {
		return
	}

	name, _ := projectdir.NameOf(t.Project, b.Script)
	t.Name = cmp.Or(name, path.Join(t.Project.Start, t.Name))
}

// addParts adds the project's uploaded parts to the task's inputs, or to the setup's inputs if the
// setup supplies the shared files.
func (b *Builder) addParts() {
	if b.parts == nil {
		return
	}

	if t := &b.Task; b.setupHasFiles {
		t.Setup.Inputs = slices.Concat(t.Setup.Inputs, b.parts)
	} else {
		t.Inputs = slices.Concat(t.Inputs, b.parts)
		b.givenInputs = slices.Concat(b.givenInputs, b.parts)
	}

	b.parts = nil
}

// nameInProject converts f.Name, which is relative to the directory in which the task starts, to a
// name relative to the project's root.
func (b *Builder) nameInProject(f transfer.InputFile) (string, error) {
	p := b.Task.Project
	if p == nil || opaque.IsPackageFile(f.Name) {
		return f.Name, nil
	}

	name := path.Join(p.Start, f.Name)
	isInside := name == "." || tasks.CheckPath(name) == nil
	if filepath.IsAbs(f.Name) {
		name, isInside = projectdir.NameOf(p, f.Name)
	}

	if !isInside {
		return "", fmt.Errorf("%s is outside the project; hint: give it a name inside the project with FILE:NAME, or upload a parent with -project-root", f.Path)
	}
	return name, nil
}

// isInProject reports whether f is already uploaded with the project, under the same name.
func (b *Builder) isInProject(f transfer.InputFile) bool {
	if b.Listing == nil || b.covers[f.Name] {
		return false
	}

	name, _ := projectdir.NameOf(b.Task.Project, f.Path)
	return name == f.Name && (b.Listing.Sends(name) || b.Listing.SendsLink(name))
}

// rebaseResults makes a task's output patterns and checkpoint paths relative to the project's root,
// instead of the directory in which the task starts.
func (b *Builder) rebaseResults(t *tasks.Task) {
	if b.Project == nil || t.Project == nil {
		return
	}

	patterns := outputs.Of(t)
	for i, p := range patterns {
		patterns[i].Glob = path.Join(omit.PatternQuoter.Replace(t.Project.Start), p.Glob)
		if filepath.IsAbs(p.Glob) {
			name, _ := projectdir.NameOf(t.Project, p.Glob)
			patterns[i].Glob = cmp.Or(name, p.Glob) // the agent rejects a path outside the project
		}
	}
	outputs.Clear(t)
	outputs.Add(t, patterns)

	if t.Checkpoint = copyOf(t.Checkpoint); t.Checkpoint != nil {
		t.Checkpoint.Paths = slices.Clone(t.Checkpoint.Paths)
		for i, name := range t.Checkpoint.Paths {
			t.Checkpoint.Paths[i] = path.Join(t.Project.Start, name)
		}
	}
}

// placesInProject returns where the results of an item with a project belong. They keep their paths
// in the project, so only checkpoints need numbered directories.
func (b *Builder) placesInProject(item *Item) (all places) {
	if b.OutDir != "." {
		all.set("", b.OutDir)
	}
	if b.OutDir != "." && len(item.Task.OutputsTemp) > 0 {
		all.set(delivery.TempPlace, b.OutDir)
	}
	if item.Task.Checkpoint != nil && item.Seq > 0 {
		all.set(outputs.CheckpointPlace, filepath.Join(b.OutDir, strconv.Itoa(item.Seq)))
	}
	return all
}

// RenewCovers returns the project files that the original job also uploaded separately, as with
// -setup-in. A retry must upload them separately again, or the old copies would override the new
// project. After this call, Build no longer skips these files as duplicates.
func (b *Builder) RenewCovers(sent []api.SentFile) (files []transfer.InputFile) {
	b.covers = map[string]bool{}
	for _, f := range sent {
		if name, _ := projectdir.NameOf(b.Task.Project, f.Path); name == f.Name && b.Listing.Sends(name) {
			b.covers[name] = true
			files = append(files, transfer.InputFile{Path: f.Path, Name: f.Path})
		}
	}
	return files
}
