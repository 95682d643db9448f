package transfer

import (
	"path"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/tasks"
)

// maxExactSources is how many sources are recorded individually. If there are more, only their
// directories are recorded.
const maxExactSources = 16

// SentFrom returns the record of where inputs come from. at must be a time before the first of them
// is read.
func SentFrom(at time.Time, inputs []InputFile) *tasks.Sent {
	sent := &tasks.Sent{At: at}
	seen := map[tasks.Source]bool{}
	for _, in := range inputs {
		here, err := filepath.Abs(in.Path)
		if err != nil {
			continue // the current directory is gone, so the file cannot be read either
		}

		source := tasks.Source{Name: path.Clean(in.Name), Path: here}
		if len(inputs) > maxExactSources {
			source = commonDirectory(source)
		}
		if !seen[source] {
			seen[source] = true
			sent.Sources = append(sent.Sources, source)
		}
	}
	return sent
}

// commonDirectory strips the trailing elements that a source's name and path have in common.
func commonDirectory(s tasks.Source) tasks.Source {
	for s.Name != "." && path.Base(s.Name) == filepath.Base(s.Path) {
		s.Name = path.Dir(s.Name)
		s.Path = filepath.Dir(s.Path)
	}
	return s
}
