package projectdir

import "github.com/scagent/scagent/tasks/project"

// Entry describes a file, directory or link that is uploaded with the project.
type Entry struct {
	Name   string
	Bytes  int64  // of a file
	Target string // of a link
	IsDir  bool

	InRepository bool // it is a .git, or lies in one
}

// Entries yields every entry that is uploaded. A directory comes before its contents.
func (l *Listing) Entries(yield func(Entry) bool) {
	for _, e := range l.entries {
		described := Entry{
			Name:         e.name,
			Target:       e.target,
			IsDir:        e.mode.IsDir(),
			InRepository: project.RepositoryOf(e.name) != "",
		}
		if e.mode.IsRegular() {
			described.Bytes = e.stamp.Size
		}

		if !yield(described) {
			return
		}
	}
}
