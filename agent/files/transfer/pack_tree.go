package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"sync/atomic"

	"github.com/scagent/scagent/agent/files/dirsend"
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

// separateFile is a file that is uploaded separately.
type separateFile struct {
	path string
	info fs.FileInfo
	tasks.Input
}

// packTree packs the tree of a task or a setup, which consists of files. It lists them only once.
func (p *Packer) packTree(into Files, files []InputFile, s Selection) error {
	var notes []string
	var apart []*separateFile

	list := sync.OnceValues(func() (*dirsend.Tree, error) {
		t, to := dirsend.NewTree()
		t.CheckInPlace = p.dirs.checkAround
		to.Note = func(s string) { notes = append(notes, s) }
		to.Apart = func(path, name string, st fs.FileInfo) bool {
			canTravelAlone := st.Size() >= minSeparateBytes && !filetree.HasHoles(st) && tasks.CheckName(name) == nil
			if !canTravelAlone || len(*into.Inputs)+len(apart) >= tasks.MaxInputs {
				return false
			}

			apart = append(apart, &separateFile{path, st, tasks.Input{Name: name, Mode: uint32(filetree.InputMode(path, st.Mode()).Perm())}})
			return true
		}

		walk := s.Filter.Survey
		if p.Describe != nil { // the caller has surveyed them
			walk = s.Filter.Open
		}
		return t, s.addAll(to, files, walk)
	})

	*into.Tree = &tasks.Content{}
	u := p.uploadOfTree("the -in directories", *into.Tree, list, func() *dirsend.Record { return dirsend.OpenRecordOf(pathsOf(files)) })
	reportChanges := u.sent
	u.sent = func() {
		for _, n := range notes {
			p.Note(n)
		}
		reportChanges()

		for _, f := range apart {
			sent := func() { *into.Inputs = append(*into.Inputs, f.Input) }
			p.Uploads = append(p.Uploads, upload{what: f.path, path: f.path, info: f.info, Open: openFile(f.path), To: &f.Content, sent: sent})
		}
	}

	return p.packOrDescribe(u, func() (digest.Sum, error) {
		return p.describeTree(func(to *filetree.Packer) error { return s.addAll(to, files, s.Filter.Open) })
	})
}

func pathsOf(files []InputFile) (paths []string) {
	for _, in := range files {
		paths = append(paths, in.Path)
	}
	return paths
}

// uploadOfTree returns the upload of the tree that list returns. A plain tree is packed while it is
// read, so that it is never in memory as a whole.
func (p *Packer) uploadOfTree(what string, to *tasks.Content, list func() (*dirsend.Tree, error), record func() *dirsend.Record) upload {
	var warnings atomic.Pointer[[]string] // from the last complete read
	warnings.Store(new([]string))

	u := upload{what: what, To: to}
	u.Open = func() (io.ReadCloser, error) {
		t, err := list()
		if err != nil {
			return nil, err
		}

		r, w := io.Pipe()
		go func() {
			notes, err := t.Write(w)
			if err == nil {
				warnings.Store(&notes)
			}
			w.CloseWithError(err)
		}()
		return r, nil
	}

	u.sendManifest = func(ctx context.Context, agent dirsend.Agent) error {
		t, err := list()
		if err != nil || !t.SuitsManifest() {
			return cmp.Or(err, errors.ErrUnsupported)
		}

		r := record()
		p.records = append(p.records, r)
		content, notes, err := t.Send(ctx, agent, r, p.PresentParts)
		if err != nil {
			return fmt.Errorf("upload %s: %w", what, err)
		}

		*to = content
		warnings.Store(&notes)
		return nil
	}

	u.sent = func() {
		for _, note := range *warnings.Load() {
			p.Note(note)
		}
	}
	return u
}

// InputFile is a file or directory of -in, or a pattern for several.
type InputFile struct {
	Path    string // on this host
	Name    string // in the work directory; "." is the work directory itself
	Pattern string // if not empty, package taskbuild replaces this by the files that match it
}
