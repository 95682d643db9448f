package project

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// IsInCacheDir reports whether a name is at or below one of p.CacheDirs.
func IsInCacheDir(p *tasks.Project, name string) bool {
	return slices.ContainsFunc(p.CacheDirs, func(dir string) bool { return strings.HasPrefix(name+"/", dir+"/") })
}
