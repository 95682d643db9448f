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

// PackProject packs the parts of a project. The returned inputs are complete after SendUploads.
func (p *Packer) PackProject(l *projectdir.Listing) ([]tasks.Input, error) {
	inputs := make([]tasks.Input, len(l.Parts))
	mayBeInline := len(l.Parts) == 1 && l.Size.Bytes+l.RepositoryBytes <= tasks.MaxInlineBytes && p.InlineLeft > 0

	for i, part := range l.Parts {
		inputs[i].Name = project.PartName(i)
		u := p.uploadOfPart(part, &inputs[i].Content)

		if !mayBeInline {
			p.Uploads = append(p.Uploads, u)
		} else if err := p.pack(u); err != nil {
			return nil, err
		}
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
	hash := u.part.Hash()
	present := slices.IndexFunc(p.PresentParts, func(c *tasks.Content) bool { return c.Blob == hash })

	switch {
	case hash == "":
	case present >= 0:
		*u.To = *p.PresentParts[present]
	default:
		if size, err := p.Cache.Agent.PutBlobAgain(ctx, hash); err == nil { // after an error, fall back to uploading
			*u.To = tasks.Content{Blob: hash, Size: size}
		}
	}

	if u.To.Blob == "" {
		if err := p.send(ctx, u, p.Cache.Agent.PutCachedBlob); err != nil {
			return err
		}
	}
	u.part.SetHash(u.To.Blob)
	return nil
}

// Umask returns this process's umask in octal, for tasks.Project.Umask. It returns "" on Windows.
func Umask() string {
	if runtime.GOOS == "windows" {
		return ""
	}
	return fmt.Sprintf("%03o", uint32(fsutil.Umask()))
}
