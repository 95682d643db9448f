package transfer

import (
	"bufio"
	"cmp"
	"io"
	"io/fs"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// minSeparateBytes is the size from which a file in a directory is uploaded separately, so that
// workers can cache it for later tasks.
const minSeparateBytes = 1 << 20

// MaxSeparateFiles is how many -in files can be sent as separate inputs. If there are more, they
// are packed into the task's tree.
const MaxSeparateFiles = 1000

// packedTree holds the by-products of packing a tree: messages, and the large files that were left
// out for a separate upload.
type packedTree struct {
	notes []string // for the user
	apart []*separateFile
}

// separateFile is a file that is uploaded separately.
type separateFile struct {
	path string
	info fs.FileInfo
	tasks.Input
}

// PackTree packs the tree of a task or a setup; add adds the files to it. A large tree is packed again during the upload, so
// that it is never in memory as a whole.
func (p *Packer) PackTree(into Files, add func(*filetree.Packer) error) error {
	*into.Tree = &tasks.Content{}
	var last *packedTree

	open := func() (io.ReadCloser, error) {
		packed := &packedTree{}
		last = packed
		r, w := io.Pipe()
		go func() {
			b := bufio.NewWriterSize(w, 256<<10)
			w.CloseWithError(cmp.Or(packed.write(b, into, add), b.Flush()))
		}()
		return r, nil
	}

	u := upload{what: "the -in directories", Open: open, To: *into.Tree, sent: func() {
		for _, n := range last.notes {
			p.Note(n)
		}
		for _, f := range last.apart {
			sent := func() { *into.Inputs = append(*into.Inputs, f.Input) }
			p.Uploads = append(p.Uploads, upload{what: f.path, path: f.path, info: f.info, Open: openFile(f.path), To: &f.Content, sent: sent})
		}
	}}
	return p.packOrDescribe(u, func() (digest.Sum, error) { return p.describeTree(add) })
}

func (k *packedTree) write(w io.Writer, into Files, add func(*filetree.Packer) error) error {
	tw := filetree.NewWriter(w)
	to := filetree.NewPacker(tw)
	to.Note = func(s string) { k.notes = append(k.notes, s) }
	to.Apart = func(path, name string, st fs.FileInfo) bool {
		canTravelAlone := st.Size() >= minSeparateBytes && !filetree.HasHoles(st) && tasks.CheckName(name) == nil
		if !canTravelAlone || len(*into.Inputs)+len(k.apart) >= tasks.MaxInputs {
			return false
		}
		k.apart = append(k.apart, &separateFile{path, st, tasks.Input{Name: name, Mode: uint32(filetree.InputMode(path, st.Mode()).Perm())}})
		return true
	}

	if err := add(to); err != nil {
		return err
	}
	return tw.Close()
}

// InputFile is a file or directory of -in, or a pattern for several.
type InputFile struct {
	Path    string // on this host
	Name    string // in the work directory; "." is the work directory itself
	Pattern string // if not empty, package taskbuild replaces this by the files that match it
}
