package jobcmd

import (
	"bytes"
	"fmt"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// addFiles adds the files that a task has returned, or left on its worker.
func addFiles(b *render.Fields, t *api.TaskStatus) {
	for _, out := range t.Outputs {
		if out.Type != api.TypeTree {
			b.Add("File", fileText(out.Name, out.Size))
			continue
		}

		// A large tree isn't included in the result, and isn't worth downloading just to list it.
		files, err := filesInTree(out.ContentBase64)
		if err != nil {
			b.Add("Files", fmt.Sprintf("an archive of %d bytes. Download it with: scagent fetch %s", out.Size, t.ID))
			continue
		}

		for _, file := range files[:min(len(files), maxShown)] {
			b.Add("File", file)
		}
		if len(files) > maxShown {
			b.Add("Files", fmt.Sprintf("%d more", len(files)-maxShown))
		}
	}

	for _, f := range t.Temp[:min(len(t.Temp), maxShown)] {
		b.Add("File", fileText(f.Name, f.Size)+", stored on "+t.Worker)
	}
	if len(t.Temp) > maxShown {
		b.Add("Files", fmt.Sprintf("%d more, stored on %s", len(t.Temp)-maxShown, t.Worker))
	}
}

// filesInTree returns a description of each file and link in a packed directory tree. It omits
// files that the task returned as separate outputs.
func filesInTree(packed []byte) (files []string, err error) {
	r := filetree.NewReader(bytes.NewReader(packed))
	for {
		entry, note, err := r.Next()
		switch {
		case err == io.EOF:
			return files, nil
		case err != nil:
			return nil, err
		case note != "" || entry.Apart || entry.Mode.IsDir():
			continue
		case entry.Target != "" || entry.Same != "":
			files = append(files, entry.Name+" (a link)")
		default:
			files = append(files, fileText(entry.Name, entry.Size))
		}
	}
}

func fileText(name string, size int64) string { return fmt.Sprintf("%s (%d bytes)", name, size) }
