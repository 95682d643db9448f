package home

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Env determines where agents keep their files. Start from OSEnv; tests change fields.
type Env struct {
	UID    int // effective user id; 0 is root, -1 on Windows, which has none
	Getenv func(string) string
	// Root is a prefix for the paths /run, /var/lib and /tmp. Default: none.
	Root string
	// NetNS returns the inode of the network namespace, 0 on systems without them.
	NetNS func() (uint64, error)
	// MayOpen returns an error if this process may not open a socket.
	MayOpen func(socket string) error
	// NoSockets says that the system has no unix sockets. Agents then serve their API over TCP only.
	NoSockets bool
}

// OSEnv returns the Env of this process.
func OSEnv() *Env {
	return &Env{UID: os.Geteuid(), Getenv: os.Getenv, NetNS: netNS, MayOpen: mayOpen, NoSockets: !HasSockets()}
}

// runtimeDirs returns the directories in which agents of the user uid may have their sockets, the
// preferred one first.
func (e *Env) runtimeDirs(uid int) []string {
	if runtime.GOOS == "windows" {
		if d := e.Getenv("LOCALAPPDATA"); d != "" {
			return []string{filepath.Join(d, "scagent", "run")}
		}
		return nil
	}

	if uid == 0 {
		return e.rootDirs()
	}

	dirs := []string{e.Root + "/tmp/scagent-" + strconv.Itoa(uid)}
	if d := e.Getenv("XDG_RUNTIME_DIR"); uid == e.UID && filepath.IsAbs(d) {
		dirs = append([]string{filepath.Join(d, "scagent")}, dirs...)
	}
	return dirs
}

// rootDirs returns the directories in which root's agents may have their sockets. There is a second
// one if the system directory belongs to a service's user.
func (e *Env) rootDirs() []string {
	system := e.systemDir()
	own := system + "-root"

	needsOwn := isDir(own) || e.UID == 0 && isService(system)
	if needsOwn {
		return []string{system, own}
	}
	return []string{system}
}

// searchedDirs returns the directories in which to look for the sockets of the user uid. Besides
// runtimeDirs, it includes the usual location of XDG_RUNTIME_DIR, because that variable isn't set
// in cron, after su or in tasks.
func (e *Env) searchedDirs(uid int) []string {
	dirs := e.runtimeDirs(uid)
	usual := e.Root + "/run/user/" + strconv.Itoa(uid) + "/scagent"
	if runtime.GOOS == "linux" && uid != 0 && !slices.Contains(dirs, usual) {
		dirs = append(dirs, usual)
	}
	return dirs
}

// systemDir returns the directory for the sockets of system-wide agents, which only root can
// create. Such agents run as root, or as the user of a service for which a service manager created
// the directory.
func (e *Env) systemDir() string {
	if runtime.GOOS == "darwin" {
		return e.Root + "/var/run/scagent" // there is no /run
	}
	return e.Root + "/run/scagent"
}

// isService reports whether dir belongs to a user other than root.
func isService(dir string) bool {
	fi, err := os.Stat(dir)
	if err != nil {
		return false
	}
	uid, _, ok := FileOwner(fi)
	return ok && uid != 0
}

func isDir(path string) bool {
	fi, err := os.Stat(path)
	return err == nil && fi.IsDir()
}

// StateBase returns the parent of the user's state directories, or "" if the environment doesn't
// define one.
func (e *Env) StateBase() string {
	if runtime.GOOS == "windows" {
		if d := e.Getenv("LOCALAPPDATA"); d != "" {
			return filepath.Join(d, "scagent", "state")
		}
		return ""
	}

	if e.UID == 0 {
		return e.Root + "/var/lib/scagent"
	}

	base := ""
	if d := e.Getenv("XDG_STATE_HOME"); filepath.IsAbs(d) {
		base = filepath.Join(d, "scagent")
	} else if d := e.Getenv("HOME"); filepath.IsAbs(d) {
		base = filepath.Join(d, ".local", "state", "scagent")
	}

	// STATE_DIRECTORY is the directory that systemd makes for a service. A directory that
	// already existed in the usual place takes precedence.
	service, _, _ := strings.Cut(e.Getenv("STATE_DIRECTORY"), ":")
	if !filepath.IsAbs(service) {
		return base
	}
	if base == "" || !isDir(base) {
		return service
	}
	return base
}

// RuntimeDir returns a directory that only this user can write to, even without a home, and creates
// it if necessary. It may be emptied when the host restarts.
func (e *Env) RuntimeDir() (string, error) { return claimDir(e, false) }

// claimDir returns the directory for the sockets of the user's agents, and creates it if necessary.
// If shared is set, it chooses a directory that members of the socket's group can traverse.
func claimDir(env *Env, shared bool) (string, error) {
	dirs := env.runtimeDirs(env.UID)
	if len(dirs) == 0 {
		return "", errors.New("LOCALAPPDATA isn't set, so the agent has nowhere to put its socket; hint: set LOCALAPPDATA")
	}

	dir := dirs[0]
	last := dirs[len(dirs)-1]
	system := env.systemDir()
	switch {
	case env.UID == 0:
		dir = last // the first may belong to a service
	case checkDir(system, env.UID) == nil:
		return system, os.Chmod(system, 0o755) // a service manager made it for this user
	case shared:
		dir = last // other users cannot pass through XDG_RUNTIME_DIR
	case len(dirs) > 1 && checkDir(filepath.Dir(dir), env.UID) != nil:
		dir = last // XDG_RUNTIME_DIR is missing, or belongs to another user, as after su
	}
	return dir, makeRuntimeDir(env, dir, shared)
}

// makeRuntimeDir creates the directory for the sockets of the user's agents, if necessary.
func makeRuntimeDir(env *Env, dir string, shared bool) error {
	mode := fs.FileMode(0o700)
	switch {
	case env.UID == 0:
		mode = 0o755 // others must be able to see which agents exist
		if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
			return noPlace(err)
		}
	case env.UID < 0: // Windows, where the same parent also contains the state directories
		if err := os.MkdirAll(filepath.Dir(dir), mode); err != nil {
			return noPlace(err)
		}
	case shared:
		mode = 0o711
	}

	err := os.Mkdir(dir, mode)
	made := err == nil
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return noPlace(err)
	}

	if err := checkDir(dir, env.UID); err != nil {
		return err
	}
	if made || shared { // the umask, or an agent without a group, may have restricted it
		if err := os.Chmod(dir, mode); err != nil {
			return noPlace(err)
		}
	}
	return nil
}

func noPlace(err error) error { return fmt.Errorf("can't create the agent's socket: %w", err) }

// MakeDirs creates a directory and its missing parents with exactly this mode. os.MkdirAll would
// apply the umask. Each new directory is synced in its parent.
func MakeDirs(dir string, mode fs.FileMode) error {
	err := os.Mkdir(dir, mode)
	if up := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && up != dir {
		if err := MakeDirs(up, mode); err != nil {
			return err
		}
		err = os.Mkdir(dir, mode)
	}

	if errors.Is(err, fs.ErrExist) {
		return nil // if it is not a directory, its first use fails
	}
	if err != nil {
		return err
	}

	if err := os.Chmod(dir, mode); err != nil {
		return err
	}
	return fsutil.SyncDir(filepath.Dir(dir))
}

// anyUser is a uid for checkDir that accepts any owner.
const anyUser = -2

// checkDir returns an error if users other than uid could create sockets in dir.
func checkDir(dir string, uid int) error {
	fi, err := os.Lstat(dir)
	if err != nil {
		return noPlace(err)
	}

	owner, _, owned := FileOwner(fi)
	switch perm := fi.Mode().Perm(); {
	case !fi.IsDir():
		return fmt.Errorf("%s isn't a directory, so it's not a safe place for the socket; hint: remove it", dir)
	case !owned: // this system has no owners
		return nil
	case owner != uid && uid != anyUser:
		return fmt.Errorf("%s belongs to user %d, so it's not a safe place for the socket; hint: remove it", dir, owner)
	case perm&0o022 != 0:
		return fmt.Errorf("%s is writable by others (mode %o), so it's not a safe place for the socket; hint: fix that with: chmod go-w %s", dir, perm, tasks.QuoteWord(dir))
	}
	return nil
}
