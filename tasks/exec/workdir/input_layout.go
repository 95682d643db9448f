package workdir

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/homecache"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// NewLayouts returns the value of Config.Layouts for a root.
func NewLayouts(root string, u *process.User, b *budget.Budget) *laidout.Cache {
	return laidout.New(laidout.Config{Dir: filepath.Join(root, "laid-out"), User: u, Budget: b, Remove: taskfs.RemoveBelow})
}

// layout connects an attempt to its cached work directory from package laidout. A nil *layout is
// valid, and reports all entries as missing.
type layout struct {
	dir  *laidout.Dir  // nil if the attempt doesn't get a cached directory
	sub  string        // copied from View.Sub
	pass *laidout.Pass // nil if the inputs are small

	tree          *laidout.List   // empty without a tree
	parts         []*laidout.List // the parts of a project
	below         []*laidout.List
	home          homecache.Layout
	sharedSources []string  // identifies the sources of parts and below
	source        io.Closer // keeps the tree in the worker's cache until it is unpacked; may be nil
}

// takeLayout waits until an attempt may write its inputs, and returns the
// attempt's layout, which may be nil. v may be nil. The caller must call end or abandon.
func (c *Config) takeLayout(ctx context.Context, a *execution.Attempt, v *View) (*layout, error) {
	view := cmp.Or(v, &View{})
	if hasFiles := hasInputs(a.Task) || len(view.Below) > 0; !hasFiles || view.Keep { // a setup doesn't queue, because other attempts may be waiting for it
		c.Layouts.Written(a)
		return nil, nil
	}

	job := laidout.Job{Master: a.CallerID, Owner: cmp.Or(a.Task.Owner, a.Task.By), Run: a.Run}
	if !view.isStable {
		job.Setup = view.Path
	}
	job.KeepsBytecode = a.Task.Project != nil

	l := &layout{sub: view.Sub, tree: &laidout.List{}}
	request := laidout.Request{Job: job, Need: needOf(a), IsAhead: view.isAhead}

	var err error
	if hasOtherUse := a.Task.Callee != nil || view.Merged != nil; !hasOtherUse && c.Layouts.Helps(job) {
		if request.Plan, err = l.makePlan(ctx, c, job, a, v); err != nil {
			return nil, err
		}
	}

	if l.pass, err = c.Layouts.Admit(ctx, request); err != nil {
		l.closeSource()
		return nil, err
	}
	if l.pass != nil {
		l.dir = l.pass.Dir
	} else if !view.isAhead {
		c.Layouts.Written(a)
	}
	return l, nil
}

// makePlan lists the inputs of an attempt. It returns nil if they cannot be laid out.
func (l *layout) makePlan(ctx context.Context, c *Config, job laidout.Job, a *execution.Attempt, v *View) (*laidout.Plan, error) {
	view := cmp.Or(v, &View{})

	var source io.ReadCloser
	if a.Task.Tree != nil {
		var err error
		if source, err = openContent(ctx, a, a.Task.Tree, "the input directory"); err != nil {
			return nil, err
		}
		label(source, "a directory")
		l.source = source
	}

	// After any other error, fall back to a new directory. Place will then report what is wrong.
	if err := cmp.Or(l.listTree(ctx, c, job, a.Task.Tree, source), l.listParts(ctx, c, job, a), l.listBelow(ctx, c, job, view.Below)); err != nil {
		c.Layouts.NoteNoPlan(job, err)
		return nil, nil
	}

	l.home = planHome(heldCachesOf(ctx), a.Task, view)

	plan, err := l.plan(c, job, a.Task, v == nil)
	if err != nil {
		c.Layouts.NoteNoPlan(job, err)
		return nil, nil
	}
	return plan, nil
}

func (l *layout) listTree(ctx context.Context, c *Config, job laidout.Job, content *tasks.Content, from io.Reader) (err error) {
	if content == nil {
		return nil
	}

	source := fmt.Sprint(laidout.ContentOf(content), "/", l.sub)
	l.tree, err = c.Layouts.List(job, source, func() (*laidout.List, error) { return laidout.ListTree(ctx, from, content, l.sub) })
	return err
}

// listBelow lists the prepared files, the top layer first.
func (l *layout) listBelow(ctx context.Context, c *Config, job laidout.Job, dirs []string) error {
	copier := &underlay{user: c.User}
	for _, dir := range slices.Backward(dirs) {
		// A later setup may reuse this path, so include the parent directory's time in the version.
		// A setup can't set that time itself.
		above, err := os.Lstat(filepath.Dir(dir))
		if err != nil {
			return err
		}
		version := fmt.Sprint(dir, " ", above.ModTime().UnixNano())

		list, err := c.Layouts.List(job, version, func() (*laidout.List, error) { return laidout.ListDir(ctx, dir, version, copier.mayCopy) })
		if err != nil {
			return err
		}
		l.below = append(l.below, list)
		l.sharedSources = append(l.sharedSources, version)
	}
	return nil
}

// plan returns a plan of the entries that Place would create in a new directory.
func (l *layout) plan(c *Config, job laidout.Job, t *tasks.Task, hasTmp bool) (*laidout.Plan, error) {
	plan, err := l.planOwn(t, hasTmp)
	if err != nil || len(l.sharedSources) == 0 {
		return plan, err
	}

	base, err := c.Layouts.Base(job, fmt.Sprintf("%q %q", l.sub, l.sharedSources), l.planShared)
	if err == nil && plan.SetBase(base) {
		return plan, nil
	}
	return plan, l.addShared(plan)
}

// planOwn returns a plan with the tree and the separate inputs of a task.
func (l *layout) planOwn(t *tasks.Task, hasTmp bool) (*laidout.Plan, error) {
	_, separate := project.Divide(t)
	inputs, err := l.entriesOf(separate)
	if err != nil {
		return nil, err
	}

	fixed := l.subEntry()
	if hasTmp {
		fixed = append(fixed, laidout.Entry{Name: tmpName, Mode: fs.ModeDir | 0o700})
	}

	plan := laidout.NewPlan([]*laidout.List{l.tree})
	return plan, addEach(plan.Add, fixed, l.home.Entries, l.tree.Entries, inputs)
}

// planShared returns a plan with only the parts of a project and the prepared files.
func (l *layout) planShared() (*laidout.Plan, error) {
	plan := laidout.NewPlan(slices.Concat(l.parts, l.below))
	if err := addEach(plan.Add, l.subEntry()); err != nil {
		return nil, err
	}
	return plan, l.addShared(plan)
}

// subEntry returns the directory of View.Sub, if there is one.
func (l *layout) subEntry() []laidout.Entry {
	if l.sub == "" {
		return nil
	}
	return []laidout.Entry{{Name: l.sub, Mode: fs.ModeDir | filetree.ParentMode}}
}

func (l *layout) addShared(plan *laidout.Plan) error {
	for _, list := range l.parts {
		if len(list.Apart) > 0 {
			return laidout.ErrAmbiguous
		}
		if err := addEach(plan.Merge, list.Entries); err != nil {
			return err
		}
	}

	for _, list := range l.below {
		if err := addEach(plan.AddBelow, list.Entries); err != nil {
			return err
		}
	}
	return nil
}

func addEach(add func(*laidout.Entry) error, lists ...[]laidout.Entry) error {
	for _, entries := range lists {
		for i := range entries {
			if err := add(&entries[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// entriesOf converts inputs to plan entries. For an input that the tree lists but that was uploaded
// separately, the modification time and hard links come from the tree.
func (l *layout) entriesOf(inputs []tasks.Input) (entries []laidout.Entry, _ error) {
	apart := map[string]laidout.Entry{}
	for _, e := range l.tree.Apart {
		apart[e.Name] = e
	}

	for _, in := range inputs {
		if err := tasks.CheckName(in.Name); err != nil {
			return nil, err
		}

		mode := fs.FileMode(in.Mode)
		e := laidout.Entry{Name: path.Join(l.sub, in.Name), Mode: mode.Type(), ModTime: in.ModTime, Bytes: in.Len()}
		switch mode.Type() {
		case 0:
			e.Mode = cmp.Or(mode, defaultMode).Perm()
			e.Content = laidout.ContentOf(&in.Content)
			if e.ModTime.IsZero() {
				e.ModTime = apart[e.Name].ModTime
			}
			e.Linked = apart[e.Name].Linked
			delete(apart, e.Name)
		case fs.ModeDir:
			e.Mode |= cmp.Or(mode.Perm(), filetree.ParentMode)
		}
		entries = append(entries, e)
	}

	if len(apart) > 0 {
		return nil, laidout.ErrAmbiguous
	}
	return entries, nil
}

func (l *layout) isKept() bool { return l != nil && l.dir != nil }

// fill writes one file of a cached directory, cloning an earlier copy if possible. It is used as
// filetree.Unpacker.Fill.
func (l *layout) fill(f *os.File, e *filetree.Entry, write func() error) error {
	return l.pass.Write(f, path.Join(l.sub, e.Name), write)
}

// filled reports that the inputs have been written, which releases the disk space that was reserved
// for them.
func (l *layout) filled() {
	if l != nil {
		l.pass.Filled()
	}
}

// useAgain notes that a further attempt runs in the directory.
func (l *layout) useAgain(ctx context.Context, a *execution.Attempt) {
	if l != nil {
		l.pass.UseAgain(ctx, a)
	}
}

// mkdir moves the cached directory to path if there is one, and otherwise creates an empty
// directory there.
func (l *layout) mkdir(path string) error {
	if l.isKept() && l.dir.MoveTo(path) {
		return nil
	}
	return os.Mkdir(path, 0o700)
}

// lacks reports whether an entry of the work directory must be made.
func (l *layout) lacks(name string) bool { return !l.isKept() || l.dir.Lacks(path.Join(l.sub, name)) }

// hasFile reports whether name is a regular file that was laid out in the cached directory.
func (l *layout) hasFile(name string) bool {
	return l.isKept() && l.dir.HasFile(path.Join(l.sub, name))
}

// lacksTree reports whether the tree must be read.
func (l *layout) lacksTree() bool {
	isMissing := func(e laidout.Entry) bool { return l.dir.Lacks(e.Name) }
	return !l.isKept() || slices.ContainsFunc(l.tree.Entries, isMissing) || slices.ContainsFunc(l.tree.Apart, isMissing)
}

// lacksBelow reports whether prepared files must be copied.
func (l *layout) lacksBelow() bool {
	if !l.isKept() {
		return true
	}

	return slices.ContainsFunc(l.below, func(list *laidout.List) bool {
		missing, _ := l.dir.Missing(list)
		return len(missing) > 0
	})
}

// eachPresent calls do for each entry of the tree that is already in the cached directory, except
// for files that were uploaded as separate inputs.
func (l *layout) eachPresent(do func(*filetree.Entry)) {
	if !l.isKept() {
		return
	}

	var present filetree.Entry
	for _, e := range l.tree.Entries {
		if !l.dir.Lacks(e.Name) {
			present = filetree.Entry{Name: strings.TrimPrefix(e.Name[len(l.sub):], "/"), Mode: e.Mode, Size: e.Bytes}
			do(&present)
		}
	}
}

// presentBytes returns the total size of the tree's files that are already in the cached directory.
func (l *layout) presentBytes() (bytes int64) {
	l.eachPresent(func(e *filetree.Entry) { bytes += e.Size })
	return bytes
}

func (l *layout) closeSource() {
	if l != nil && l.source != nil {
		l.source.Close()
		l.source = nil
	}
}

// end returns the directory to the cache if its programs ended by themselves and Task.KeepFailed
// doesn't apply. It then returns the names that the programs wrote. Otherwise it abandons the
// directory.
func (l *layout) end(ctx context.Context, a *execution.Attempt, out tasks.Outcome) (traces []string) {
	l.closeSource()

	switch {
	case !l.isKept():
	case out.Code == tasks.OK, out.Code == tasks.Exit && a.Task.KeepFailed == 0:
		return l.dir.Return(ctx)
	default:
		l.dir.Abandon()
	}
	return nil
}

// abandon releases a layout that won't be used, as when its directory couldn't be prepared.
func (l *layout) abandon() {
	l.filled()
	l.closeSource()
	if l.isKept() {
		l.dir.Abandon()
	}
}

// seal completes a laid-out directory, and gives it to Config.User.
func (d *Dir) seal() error {
	if err := d.layout.dir.Seal(); err != nil {
		return internal("work directory", err)
	}

	if u := d.cfg.User; u != nil {
		uid := int(u.UID)
		d.user = &uid
	}
	return nil
}
