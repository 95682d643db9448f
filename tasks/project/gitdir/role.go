package gitdir

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// IsOwn reports whether a .git of a project neither comes nor goes, see tasks.Project.OwnRepositories.
func IsOwn(p *tasks.Project, repository string) bool {
	return len(p.OwnRepositories) == 0 || !IsNested(repository) || slices.Contains(p.OwnRepositories, repository)
}

// IsNested reports whether a .git lies below the top, and has exactly that name.
func IsNested(repository string) bool { return strings.HasSuffix(repository, "/.git") }

// TakesChanges reports whether the data of a .git comes back from a task.
func TakesChanges(p *tasks.Project, repository string) bool {
	return !IsOwn(p, repository) && !slices.Contains(p.RebuiltRepositories, repository)
}
