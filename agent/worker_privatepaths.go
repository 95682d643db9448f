package agent

import (
	"os"
	"path/filepath"

	"github.com/scagent/scagent/agent/secret"
)

// privatePaths returns the absolute paths of the files and directories that give control of this agent or its pool.
// Some may not exist.
func (a *Agent) privatePaths() []string {
	named := append(a.home.Dirs(), a.cfg.SecretFile, a.cfg.NewSecretFile, secret.DefaultPath(os.Getenv))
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
