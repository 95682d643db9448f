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
	"github.com/scagent/scagent/tasks/store/filetree"
)

// An output pattern may match one of the inputs. The packed outputs then record whether the task
// changed that file, and what its original state was, because the submitter may have edited their
// own copy meanwhile.

// maxComparedBytes is the size of the largest input whose content is compared. There is a limit
// because each such input is read twice.
const maxComparedBytes = 64 << 20

// hashedFile is the state of a file or symbolic link, including a hash of its content to detect
// changes. Of its Stamp, View.InputList stores only the mode and size.
type hashedFile struct {
	changes.Stamp
	hash [sha256.Size]byte // of the content or link target; zero if it wasn't read
}

func (f hashedFile) equal(other hashedFile) bool {
	return f.HasSameModeAndSize(other.Stamp) && f.hash == other.hash
}

// placedInputs maps the names of inputs that may also be outputs to their state before the task
// ran.
type placedInputs map[string]hashedFile

// remembers reports whether the named input's original state must be recorded, because it may end
// up in the task's packed outputs. Any input of a setup or of a Resident may become an output of a
// later task.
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
	return t.PackOutputs && slices.ContainsFunc(t.AllOutputs(), func(pattern string) bool { return filetree.Matches(pattern, name) })
}

// rememberInputs records the state of the task's inputs that may also be outputs. inTree lists such
// files from the task's tree.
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

// changeOf reports whether the named file was created or changed by the task or its setup. For a
// changed input, it also returns the original state, which is the value for filetree.Entry.Input.
func (d *Dir) changeOf(name string) (_ filetree.Change, input *filetree.Former) {
	before, isInput := d.placed[name]
	if !isInput && d.view != nil {
		before, isInput = d.view.setupInput(name)
	}
	if !isInput {
		return filetree.Made, nil
	}

	switch now := readHashedFile(d.root, name); {
	case !now.equal(before):
		return filetree.Changed, before.asSent(name)
	case now.hash == [sha256.Size]byte{}:
		return filetree.ChangeUnknown, nil
	}
	return filetree.Unchanged, nil
}

func (f hashedFile) asSent(name string) *filetree.Former {
	sent := &filetree.Former{Name: name, Mode: f.Mode, Size: f.Size}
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
	state.Size = st.Size() // View.InputList stores the size of directories too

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
