package host

import (
	"fmt"
	"maps"
	"os"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// libraryPath is a variable that tasks don't inherit, although the programs in the inherited PATH
// may need it.
const libraryPath = "LD_LIBRARY_PATH"

var variableName = text.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// CheckTaskEnv checks the entries of Config.TaskEnv. Its errors omit the values, which may be credentials.
func CheckTaskEnv(entries []string) error {
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		switch {
		case !variableName.MatchString(name):
			return fmt.Errorf("-task-env: invalid name %.40q: expected NAME or NAME=VALUE, with only letters, digits and _ in NAME", name)
		case name == "HOME" || strings.HasPrefix(name, "SCAGENT_"):
			return fmt.Errorf("-task-env %s: HOME and names that start with SCAGENT_ are reserved", name)
		case strings.ContainsRune(value, 0):
			return fmt.Errorf("-task-env %s: the value can't contain a NUL byte", name)
		}
	}
	return nil
}

// taskEnv returns the variables of cfg.PoolEnv and cfg.TaskEnv by name. A later entry replaces an
// earlier one.
func taskEnv(cfg *Config) map[string]string {
	env := map[string]string{}
	maps.Copy(env, cfg.PoolEnv)

	for _, entry := range cfg.TaskEnv {
		name, value, isSet := strings.Cut(entry, "=")
		if !isSet {
			value, isSet = os.LookupEnv(name)
		}

		if !isSet {
			cfg.Logger.Warn("agent: a -task-env variable is not set (set it for the agent, or use NAME=VALUE)", "name", name)
			continue
		}
		env[name] = value
	}

	if _, isPassed := env[libraryPath]; !isPassed && os.Getenv(libraryPath) != "" {
		cfg.Logger.Info("agent: tasks don't inherit a variable that programs may need (pass it with -task-env)", "name", libraryPath)
	}
	return env
}
