package workdir

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/tree"
)

// An output pattern may match an input. The tree of the outputs says whether the task has changed
// such a file, and from what, because the submitter may have edited its own copy meanwhile.

// maxComparedBytes is the size of the largest input whose content is compared. Each is read twice.
const maxComparedBytes = 64 << 20

// hashedFile is a file or symbolic link whose content decides whether it has changed. View.InputList stores only the mode and the
// size of its stamp.
type hashedFile struct {
	changes.Stamp
	hash [sha256.Size]byte // of the content, or the target of a link; zero: it was not read
}

func (f hashedFile) equal(other hashedFile) bool {
	return f.HasSameModeAndSize(other.Stamp) && f.hash == other.hash
}

// placedInputs has the inputs that may be outputs too, by name, as they were before the task ran.
type placedInputs map[string]hashedFile

// remembers reports whether the input called name may be in the tree of the task's outputs. Each input
// of a setup or of a resident process may be an output of a later task.
func (d *Dir) remembers(t *tasks.Task, name string) bool {
	if d.view != nil && d.view.Keep {
		return true
	}
	if t.Project != nil {
		return false
	}
	if t.Callee != nil && !d.ofCall {
		return t.PackOutputs
	}
	return t.PackOutputs && slices.ContainsFunc(t.AllOutputs(), func(pattern string) bool { return tree.Matches(pattern, name) })
}

// rememberInputs returns the state of a task's inputs. inTree are the files of its tree that may return.
func (d *Dir) rememberInputs(t *tasks.Task, inTree []string) placedInputs {
	names := inTree
	for i := range t.Inputs {
		if name := path.Clean(t.Inputs[i].Name); d.remembers(t, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}

	placed := placedInputs{}
	for _, name := range names {
		placed[name] = readHashedFile(d.root, name)
	}
	return placed
}

// changeOf reports whether the task, or its setup, has changed the file called name. input is tree.Entry.Input.
func (d *Dir) changeOf(name string) (_ tree.Change, input *tree.Former) {
	before, isInput := d.placed[name]
	if !isInput && d.view != nil {
		before, isInput = d.view.setupInput(name)
	}
	if !isInput {
		return tree.Made, nil
	}

	switch now := readHashedFile(d.root, name); {
	case !now.equal(before):
		return tree.Changed, before.asSent(name)
	case now.hash == [sha256.Size]byte{}:
		return tree.ChangeUnknown, nil
	}
	return tree.Unchanged, nil
}

func (f hashedFile) asSent(name string) *tree.Former {
	sent := &tree.Former{Name: name, Mode: f.Mode, Size: f.Size}
	if f.Mode.IsRegular() && f.hash != [sha256.Size]byte{} {
		sent.Sum = hex.EncodeToString(f.hash[:])
	}
	return sent
}

// readHashedFile returns as much of the state of a file as can be read.
func readHashedFile(root *os.Root, name string) hashedFile {
	name = filepath.FromSlash(name)
	st, err := root.Lstat(name)
	if err != nil {
		return hashedFile{}
	}

	state := hashedFile{Stamp: changes.StampOf(st)}
	state.Size = st.Size() // View.InputList has the size of a directory too

	switch {
	case st.Mode().Type() == fs.ModeSymlink:
		if target, err := root.Readlink(name); err == nil {
			state.hash = sha256.Sum256([]byte(target))
		}
	case st.Mode().IsRegular() && st.Size() <= maxComparedBytes:
		state.hash = hashOf(root, name)
	}
	return state
}

// hashOf returns the hash of a file's content, or zeros if it cannot be read.
func hashOf(root *os.Root, name string) (sum [sha256.Size]byte) {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced the file
	if err != nil {
		return sum
	}
	defer f.Close()

	h := sha256.New()
	if _, err := io.Copy(h, io.LimitReader(f, maxComparedBytes)); err != nil {
		return sum
	}
	return [sha256.Size]byte(h.Sum(nil))
}
