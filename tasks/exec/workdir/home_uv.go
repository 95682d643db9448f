package workdir

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/syntax/text"
)

const (
	uvCache  = "cache/uv" // in the project's entry; uv uses ~/.cache on macOS too
	uvConfig = ".config/uv/uv.toml"
)

// uvCommand matches a command line that calls uv.
var uvCommand = text.MustCompile(`\buvx?\b`)

// usesUV reports whether a task is likely to call uv. Other tasks don't get its configuration file, so that
// their home directory has no ~/.config.
func (d *Dir) usesUV(t *tasks.Task) bool {
	if uvCommand.MatchString(t.Shell) || slices.ContainsFunc(t.Argv, uvCommand.MatchString) {
		return true
	}

	_, err := os.Lstat(filepath.Join(d.path, "uv.lock"))
	return err == nil
}

// configureUV gives uv the real path of its shared cache, because "uv cache clean" fails if the cache
// directory is a symlink. A user-level configuration file leaves the task's environment unchanged, and
// ranks below the project's own settings. The symlink remains for a task that ignores the file.
func (l *homeLinks) configureUV(t *tasks.Task, env []string) error {
	target, err := l.files.Readlink(uvCache)
	if err != nil {
		return nil // the project has a cache of its own
	}
	if l.setupHasUVCache() || movesUserCache(t, env) {
		return nil
	}

	quoted := strconv.Quote(target)
	if quoted != `"`+target+`"` { // Go's escapes aren't all valid in TOML
		return nil
	}

	if err := taskfs.MkdirAllForUser(l.user, l.home, path.Dir(uvConfig)); err != nil {
		return err
	}
	f, err := l.home.OpenFile(uvConfig, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // a setup's file stays
	if err != nil {
		return err
	}
	defer f.Close()

	if _, err := fmt.Fprintf(f, "cache-dir = %s\n", quoted); err != nil {
		return err
	}
	return taskfs.GiveToUser(l.user, l.home, uvConfig)
}

func (l *homeLinks) setupHasUVCache() bool {
	dir, name := path.Split(uvCache)
	return slices.ContainsFunc(l.mixed, func(place mixedPlace) bool {
		return place.name == path.Clean(dir) && slices.Contains(place.ofSetup, name)
	})
}

// movesUserCache reports whether the task or its worker has chosen another place for ~/.cache.
func movesUserCache(t *tasks.Task, env []string) bool {
	return HasVariable(t.Env, "HOME") || slices.ContainsFunc(env, func(entry string) bool {
		return strings.HasPrefix(entry, "XDG_CACHE_HOME=")
	})
}
