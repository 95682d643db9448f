package gitdir

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// IsOwn reports whether repository, the path of a .git, belongs to the project itself, so that no
// task may create, change or remove it. See tasks.Project.OwnRepositories.
func IsOwn(p *tasks.Project, repository string) bool {
	return len(p.OwnRepositories) == 0 || !IsNested(repository) || slices.Contains(p.OwnRepositories, repository)
}

// IsNested reports whether repository is a .git below the top directory of the project, spelled
// exactly ".git".
func IsNested(repository string) bool { return strings.HasSuffix(repository, "/.git") }

// TakesChanges reports whether a task's changes to the .git at repository are applied to the
// submitter's project.
func TakesChanges(p *tasks.Project, repository string) bool {
	return !IsOwn(p, repository) && !slices.Contains(p.RebuiltRepositories, repository)
}
