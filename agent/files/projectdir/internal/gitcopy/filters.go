package gitcopy

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/internal/gitcmd"
	"github.com/scagent/scagent/tasks/project/gitdir"
)

// globalFilters returns the filters of the user's and the system's configuration, if the repository uses any. Without its
// filter, git takes every file of Git LFS for modified.
//
// Each setting appears only once in a copy, because git config refuses to change one that has several
// values, and git-annex then fails to start.
//
// The settings "process" and "required" are left out, because git would stop on a worker that lacks the filter's program.
func (r *repository) globalFilters() (filters gitdir.Config) {
	workTree := filepath.Dir(r.dotGit)
	attributes := readText(workTree, ".gitattributes") + readText(r.common, "info/attributes")
	if stat(r.common, "lfs") == nil && !strings.Contains(attributes, "filter=") {
		return nil
	}

	// Ignore the error, because git fails if no setting matches.
	list, _ := gitcmd.Output(context.Background(), workTree, "config", "-z", "--get-regexp", `^filter\..+\.(clean|smudge)$`)
	for setting := range strings.SplitSeq(list, "\x00") {
		name, value, _ := strings.Cut(strings.TrimPrefix(setting, "filter."), "\n")
		dot := strings.LastIndexByte(name, '.')
		if dot <= 0 {
			continue
		}

		filter := gitdir.Setting{Section: "filter", Subsection: name[:dot], Key: name[dot+1:], Value: value}
		isSame := func(s gitdir.Setting) bool { return s.Name() == filter.Name() && s.Subsection == filter.Subsection }
		if !slices.ContainsFunc(r.config, isSame) {
			filters = append(slices.DeleteFunc(filters, isSame), filter) // the last value applies
		}
	}
	return filters
}
