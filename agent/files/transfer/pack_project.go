package transfer

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// PackProject packs the parts of a project, and the loose files that were taken out of them. The
// returned inputs are complete after SendUploads.
func (p *Packer) PackProject(l *projectdir.Listing, loose []projectdir.LooseFile) ([]tasks.Input, error) {
	inputs := make([]tasks.Input, len(l.Parts)+len(loose))
	mayBeInline := len(l.Parts) == 1 && l.Size.Bytes+l.RepositoryBytes <= tasks.MaxInlineBytes && p.InlineLeft > 0

	for i, part := range l.Parts {
		in := &inputs[i]
		if i > 0 { // the loose files follow the first part
			in = &inputs[i+len(loose)]
		}
		in.Name = project.PartName(i)
		u := p.uploadOfPart(part, &in.Content)

		if !mayBeInline {
			p.Uploads = append(p.Uploads, u)
		} else if err := p.pack(u); err != nil {
			return nil, err
		}
	}

	for i, f := range loose {
		in := &inputs[1+i]
		*in = tasks.Input{Name: f.Name, Mode: uint32(f.Mode), ModTime: f.ModTime}
		p.Uploads = append(p.Uploads, upload{what: f.Path, hash: f.Hash, Open: openFile(f.Path), To: &in.Content, sent: func() {}})
	}
	return inputs, nil
}

func (p *Packer) uploadOfPart(part *projectdir.Part, to *tasks.Content) upload {
	var warnings atomic.Pointer[[]string] // from the last complete read of the part
	warnings.Store(new([]string))

	open := func() (io.ReadCloser, error) {
		r, w := io.Pipe()
		go func() {
			notes, err := part.Write(w)
			if err == nil {
				warnings.Store(&notes)
			}
			w.CloseWithError(err)
		}()
		return r, nil
	}

	return upload{what: "the project", part: part, Open: open, To: to, sent: func() {
		for _, note := range *warnings.Load() {
			p.Note(note)
		}
	}}
}

// sendPart uploads a part of a project, unless it is unchanged and the agent still has it.
func (p *Packer) sendPart(ctx context.Context, u upload) error {
	u.hash = u.part.Hash()
	present := slices.IndexFunc(p.PresentParts, func(c *tasks.Content) bool { return c.Blob == u.hash })

	if u.hash != "" && present >= 0 {
		*u.To = *p.PresentParts[present]
	} else if err := p.sendUnlessStored(ctx, u); err != nil {
		return err
	}
	u.part.SetHash(u.To.Blob)
	return nil
}

// sendUnlessStored uploads a content, unless the agent has a blob with u.hash.
func (p *Packer) sendUnlessStored(ctx context.Context, u upload) error {
	if u.hash != "" {
		if size, err := p.Cache.Agent.PutBlobAgain(ctx, u.hash); err == nil { // after an error, fall back to uploading
			*u.To = tasks.Content{Blob: u.hash, Size: size}
			return nil
		}
	}
	return p.send(ctx, u, p.Cache.Agent.PutCachedBlob)
}

// Umask returns this process's umask in octal, for tasks.Project.Umask. It returns "" on Windows.
func Umask() string {
	if runtime.GOOS == "windows" {
		return ""
	}
	return fmt.Sprintf("%03o", uint32(fsutil.Umask()))
}
