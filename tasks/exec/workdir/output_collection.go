package workdir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// MaxOutputs limits the number of files and links that one attempt may return. The same limit
// applies separately to directories. It doesn't apply to packed outputs (Task.PackOutputs), which
// include a project's changes.
const MaxOutputs = 10_000

// These limit the notes about skipped outputs, since a task can create any number of files that
// must be skipped. A packed tree (Task.PackOutputs) includes all the notes, and an outcome only the
// first few.
const (
	maxNotes       = 100
	maxPackedNotes = 100_000
)

// Collected is the result of Collect.
type Collected struct {
	Files []tasks.OutputFile
	// Temp are the files that stay on the worker, with their directories.
	Temp []tasks.OutputFile
	// Missing are the patterns that match no file.
	Missing []string
	// Notes has a line for each file that was left out, up to a limit.
	Notes []string
	// Incomplete is true if any data was skipped, or if all matches of a pattern were. Pipes,
	// sockets, devices and links that point outside don't count as data. The first entry of Notes
	// gives the reason.
	Incomplete bool

	unnoted   int             // files that were left out without a note, because of the limit
	explained map[string]bool // missing patterns that a note already explains
}

// unexplained returns the missing patterns that no note explains.
func (c *Collected) unexplained() []string {
	return slices.DeleteFunc(slices.Clone(c.Missing), func(pattern string) bool { return c.explained[pattern] })
}

func missingText(pattern string) string { return fmt.Sprintf("output %q was not made", pattern) }

// lines returns a line for each missing output and each note.
func (c *Collected) lines() (lines []string) {
	for _, pattern := range c.unexplained() {
		lines = append(lines, missingText(pattern))
	}
	return append(lines, c.Notes...)
}

// Text returns the missing outputs and the notes as one line; empty if there are none.
func (c *Collected) Text() string {
	const most = 5
	lines := c.lines()
	if n := len(lines) + c.unnoted; n > most {
		lines = append(lines[:most], fmt.Sprintf("and %d more", n-most))
	}

	// A fact that follows a hint must not become part of it.
	for i := 1; i < len(lines); i++ {
		if strings.Contains(lines[i-1], "; hint: ") {
			lines[i] = "note: " + lines[i]
		}
	}
	return strings.Join(lines, "; ")
}

// Collect moves the files that match the task's output patterns out of the directory, and passes
// them to a.Keep. Call it only after all the task's processes have ended.
//
// Each element of a pattern matches as in path.Match, except that it matches a hidden name only if
// it begins with a dot too. The element ** stands for any number of directories. A pattern that
// matches a directory selects everything in it. A pattern that matches nothing in the work
// directory is tried in Task.Dir, and files found there are copied.
//
// Files keep their exact bytes and mode. A symbolic link stays a link if it points to a path inside
// the directory, which need not exist, and an absolute link is made relative. Any other link is
// skipped with a note, except in a project, where links may point anywhere. Directories are outputs
// too, unless they have the usual mode 0755 and are the parent of another output.
//
// If the directory was given to another user, only that user's files are collected, because the
// agent can read files that the task can't.
//
// The error is a *process.Error, or the cause of ctx if that has ended. Even after an error,
// Collect returns the files that it has collected so far.
func (d *Dir) Collect(ctx context.Context, a *execution.Attempt) (Collected, error) {
	if err := d.leaveOverlay(ctx, a.Task); err != nil {
		return Collected{}, err
	}

	root, err := d.open()
	if err != nil {
		return Collected{}, err
	}

	if err := d.addEarlierFiles(ctx, root); err != nil {
		return Collected{}, cmp.Or(context.Cause(ctx), internal("collect the outputs of earlier attempts", err))
	}

	c := &collector{
		ctx:      ctx,
		a:        a,
		dir:      d,
		root:     root,
		found:    make(map[string]bool),
		opened:   make(map[string]fs.FileMode),
		check:    tasks.CheckName,
		inside:   leadsInside,
		maxNotes: maxNotes,
		maxFiles: MaxOutputs,
	}
	if a.Task.PackOutputs {
		c.check = tasks.CheckPath
		c.inside = filetree.LeadsInside
		c.maxNotes = maxPackedNotes
		c.maxFiles = math.MaxInt
	}

	if err := c.findAll(a.Task.AllOutputs()); err != nil {
		return c.out, err
	}
	if opaque.HasOptionalOutputs(a.Task) {
		c.out.Missing = nil
	}
	if err := c.findTemp(); err != nil {
		return c.out, err
	}

	if d.baseline != nil {
		if err := c.findChanges(); err != nil {
			return c.out, cmp.Or(context.Cause(ctx), internal("find the changed files", err))
		}
	}

	if d.keeping != nil && len(c.items)+len(c.formers) == 0 {
		return c.out, nil
	}
	if d.beforeKeeping != nil {
		d.beforeKeeping()
	}
	if d.keeping != nil {
		c.chooseLeftovers()
	}

	err = c.keepAll()
	if c.leavesFiles() {
		d.returnToOverlay()
	}
	return c.out, err
}

// findAll adds the files that match the patterns, from the work directory or else from Task.Dir.
func (c *collector) findAll(patterns []string) error {
	for _, pattern := range patterns {
		if err := c.find(pattern); err != nil {
			return err
		}
	}
	return c.copyFromTaskDir()
}

// collector finds files and then hands them to the attempt.
type collector struct {
	ctx  context.Context
	a    *execution.Attempt
	dir  *Dir
	root *os.Root

	// These decide what may be an output. A tree allows more names, links and files.
	check              func(name string) error
	inside             func(name, target string) bool // reports whether a symbolic link points inside the directory
	maxNotes, maxFiles int

	found   map[string]bool        // by name
	opened  map[string]fs.FileMode // directories that were made readable, with their own mode
	items   []item                 // in the order found: directories before their contents
	temp    []item                 // outputs that stay on the worker, which aren't in items
	files   int                    // items that are not directories
	taken   int                    // matches that were accepted, including duplicates
	matches int                    // all matches so far, including duplicates and skipped files
	out     Collected

	// These are empty without a project.
	formers      []*filetree.Former
	changedLinks filetree.LinkCounts
	times        ranking
	repositories map[string]bool // used by addRepository
	isTooLarge   map[string]bool // set by chooseLeftovers
	leftovers    []int           // the indexes of the items that stay on the worker after a failure

	// Outputs move to the staging directory, which the task's user cannot reach, so that
	// nobody can replace them while the agent reads them.
	parent *os.Root // the directory that contains the work directories
	work   string   // the path of the work directory in parent
	stage  string   // the path of the staging directory in parent

	makeStage func() error // makes the staging directory on its first call; small packed outputs need none
}

// note adds a note on a file that matches a pattern but is left out.
func (c *collector) note(format string, a ...any) {
	c.matches++
	if len(c.out.Notes) == c.maxNotes {
		c.out.unnoted++
		return
	}
	c.out.Notes = append(c.out.Notes, fmt.Sprintf(format, a...))
}

// lose records that a file or directory with data in it was skipped. It adds a note, and marks the
// result as incomplete.
func (c *collector) lose(format string, a ...any) {
	c.note(format, a...)
	if c.out.Incomplete {
		return
	}

	// Collected.Text shows only the first few notes, so put the one that explains the failure
	// first.
	c.out.Incomplete = true
	others := c.out.Notes[:len(c.out.Notes)-1] // drops this note or, if the limit was reached, the last one
	c.out.Notes = slices.Insert(others, 0, fmt.Sprintf(format, a...))
}

// keepAll hands the files found to the attempt.
func (c *collector) keepAll() (err error) {
	if len(c.items)+len(c.temp) == 0 && !c.a.Task.PackOutputs {
		return nil
	}

	if c.parent, c.work, err = c.dir.openParent(); err != nil {
		return err
	}
	defer c.parent.Close()

	c.stage = filepath.Base(c.dir.base) + ".out"
	c.makeStage = sync.OnceValue(func() error { return c.parent.Mkdir(c.stage, 0o700) })
	defer c.parent.RemoveAll(c.stage)

	if err := c.keepReturned(); err != nil {
		return err
	}
	return c.keepTemp()
}

// keepReturned passes the outputs that are sent back to the submitter to a.Keep.
func (c *collector) keepReturned() error {
	if c.a.Task.PackOutputs {
		return c.pack()
	}

	parents := make(map[string]bool) // directories that exist because of another output
	for i := range c.items {
		parents[path.Dir(c.items[i].name)] = true
	}

	for i, it := range c.items {
		if c.ctx.Err() != nil {
			return context.Cause(c.ctx)
		}

		out := tasks.OutputFile{Name: it.name, Mode: uint32(filetree.ModeToSend(it.mode))}
		switch it.mode.Type() {
		case fs.ModeDir:
			if parents[it.name] && fs.FileMode(out.Mode).Perm() == filetree.ParentMode {
				continue
			}
		case fs.ModeSymlink:
			out.Inline = []byte(it.target)
		default:
			err := c.keepFile(&out, i, c.a.Keep)
			if err == errOtherUser {
				c.lose("skipped output %q: it belongs to another user", phrase.Shorten(it.name, 80))
				continue
			}
			if err != nil {
				return internal(fmt.Sprintf("output %q", phrase.Shorten(it.name, 80)), err)
			}
		}
		c.out.Files = append(c.out.Files, out)
	}
	return nil
}

var errOtherUser = errors.New("belongs to another user")

// keepFile moves item i, a file, to the staging directory and hands it to keep. It checks
// the file there, where the task's user cannot replace it.
func (c *collector) keepFile(out *tasks.OutputFile, i int, keep func(path string) (tasks.Content, error)) error {
	if err := c.makeStage(); err != nil {
		return err
	}

	from := filepath.Join(c.work, filepath.FromSlash(out.Name))
	staged := filepath.Join(c.stage, strconv.Itoa(i))
	err := c.parent.Rename(from, staged)
	if errors.Is(err, fs.ErrPermission) { // the file is in a read-only directory
		if err := c.parent.Chmod(filepath.Dir(from), 0o700); err != nil {
			return err
		}
		err = c.parent.Rename(from, staged)
	}
	if err != nil {
		return err
	}

	st, err := c.parent.Lstat(staged)
	switch {
	case err != nil:
		return err
	case !st.Mode().IsRegular():
		return errChanged
	case !taskfs.OwnedBy(st, c.dir.user):
		return errOtherUser
	}

	if st.Mode()&0o400 == 0 { // the task may have removed the right to read it
		if err := c.parent.Chmod(staged, st.Mode().Perm()|0o400); err != nil {
			return err
		}
	}

	out.Mode = uint32(filetree.ModeToSend(st.Mode()).Perm())
	if c.leavesFiles() {
		staged = c.putBack(staged, from)
	}

	out.Content, err = keep(c.pathOf(staged))
	return err
}

var errChanged = errors.New("changed while it was being collected")

// pathOf returns the absolute path of a file of the staging directory.
func (c *collector) pathOf(staged string) string {
	return filepath.Join(filepath.Dir(c.dir.base), staged)
}

// readDir returns the entries of a directory, sorted by name. Names may have any bytes,
// which package fs does not allow.
func readDir(root *os.Root, name string) ([]fs.DirEntry, error) {
	f, err := root.Open(filepath.FromSlash(name))
	if err != nil {
		return nil, err
	}
	defer f.Close()

	entries, err := f.ReadDir(-1)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, err
}
