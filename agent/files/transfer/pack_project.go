package transfer

import (
	"fmt"
	"runtime"
	"sync"

	"github.com/scagent/scagent/agent/files/dirsend"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// PackProject packs a project, as one tree or in parts (see projectdir.Listing.Parts). The returned
// inputs are complete after SendUploads.
func (p *Packer) PackProject(l *projectdir.Listing, inParts bool) ([]tasks.Input, error) {
	parts := []*dirsend.Tree{l.Tree()}
	if inParts {
		parts = l.Parts()
	}

	record := sync.OnceValue(l.OpenRecord)
	inputs := make([]tasks.Input, len(parts))
	mayBeInline := len(parts) == 1 && l.Size.Bytes+l.RepositoryBytes <= tasks.MaxInlineBytes && p.InlineLeft > 0

	for i, part := range parts {
		inputs[i].Name = project.PartName(i)
		u := p.uploadOfTree("the project", &inputs[i].Content, func() (*dirsend.Tree, error) { return part, nil }, record)
		u.isCached = true

		if !mayBeInline {
			p.Uploads = append(p.Uploads, u)
		} else if err := p.pack(u); err != nil {
			return nil, err
		}
	}
	return inputs, nil
}

// Umask returns this process's umask in octal, for tasks.Project.Umask. It returns "" on Windows.
func Umask() string {
	if runtime.GOOS == "windows" {
		return ""
	}
	return fmt.Sprintf("%03o", uint32(fsutil.Umask()))
}
