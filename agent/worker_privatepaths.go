package agent

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/secret"
)

// privatePaths returns the absolute paths of the files and directories that give control of this agent or its pool.
// Some may not exist.
func (a *Agent) privatePaths() []string {
	named := slices.Concat(a.home.Dirs(), []string{a.cfg.SecretFile}, secret.SourceOf("", os.Getenv).Places())
	if a.cfg.PKI != nil {
		named = append(named, a.cfg.PKI.KeyFile())
	}

	var paths []string
	for _, name := range named {
		if name == "" {
			continue
		}

		// Abs fails only if the current directory has been removed, and the file with it.
		if path, err := filepath.Abs(name); err == nil {
			paths = append(paths, path)
		}
	}
	return paths
}
