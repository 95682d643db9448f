package home

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/scagent/scagent/tasks/store/filelock"
)

// maxN is the highest number of an agent. It limits how many agents one user can run on a host.
const maxN = 10_000

// KeepersFile is the file in a state directory that lists the keepers which its node knows. It exists
// only while there are any.
const KeepersFile = "keepers.json"

func isAgentNumber(n int) bool { return 1 <= n && n <= maxN }

// Options configure a Home. The zero Options are the defaults.
type Options struct {
	StateDir string // use this state directory instead of a numbered one
	Group    string // a group that may open the socket, by name or number
	Env      *Env   // default: OSEnv

	// Owner identifies the agent that will use the home. If StateDir is empty, the agent gets back
	// the directory that it had before, provided that it is free. Default: the first free directory
	// is used.
	Owner *Owner
	// Distance ranks the free directories that belong to Owner, if there are several. The lowest
	// value wins, and ties go to the lowest number. Default: all are equal.
	Distance func(stateDir string) int
	// Queued returns the number of queued tasks in a state directory. A directory isn't used if it
	// has queued tasks for a cluster other than Owner's. Default: no directory has queued tasks.
	Queued func(stateDir string) (int, error)

	// Fit rates how well a state directory suits Owner. It is called only if Owner is a program
	// that embeds an agent, and the directory doesn't record a program. Default: HasNoJobs.
	Fit func(stateDir string) Fit
	// IsHere reports whether a directory was last used on this host. Default: all were.
	IsHere func(stateDir string) bool
	// Services tells apart the different services that run the same program, so that they don't
	// share state directories. Default: all agents of a program are copies of one service.
	Services Services
}

// errNumber means that another agent is using the requested number.
var errNumber = errors.New("the number is in use")

// Claim reserves a number and a state directory for this process, and creates the directory if
// necessary. Unless Options.StateDir or Options.Owner selects a directory, it takes the first free
// one. The caller must call Release at the end.
func Claim(o Options) (*Home, error) {
	env := cmp.Or(o.Env, OSEnv())
	gid, err := env.CheckGroup(o.Group)
	if err != nil {
		return nil, err
	}

	dir, err := claimDir(env, o.Group != "")
	if err != nil {
		return nil, err
	}

	h := &Home{group: o.Group, gid: gid, env: env, dir: dir, isHere: o.IsHere, services: o.Services}
	if h.isHere == nil {
		h.isHere = func(string) bool { return true }
	}

	if o.StateDir != "" {
		err = h.take(&o, o.StateDir, 1, maxN)
	} else {
		err = h.takeNumbered(&o)
	}
	if errors.Is(err, errNumber) {
		return nil, fmt.Errorf("you already have %d agents running; note: their sockets are in %s; hint: stop one of them", maxN, dir)
	}
	if err != nil {
		return nil, err
	}
	return h, nil
}

// CheckGroup resolves a value of Options.Group to a group ID, or returns -1 if group is empty. It
// returns an error if this user isn't allowed to assign a socket to that group.
func (e *Env) CheckGroup(group string) (gid int, err error) {
	if group == "" {
		return -1, nil
	}

	gid, err = groupID(group)
	if err != nil {
		return gid, err
	}
	if e.UID != 0 && !InGroup(gid) {
		return gid, cannotGive(group)
	}
	return gid, nil
}

// takeNumbered reserves one of the user's state directories: the one that the owner had before,
// else the first that is free.
func (h *Home) takeNumbered(o *Options) error {
	base := h.env.StateBase()
	if base == "" {
		return errors.New("HOME isn't set, so the agent has nowhere to store its state; hint: set HOME, or use -state-dir")
	}

	inUse := func(err error) bool {
		return errors.Is(err, filelock.ErrLocked) || errors.Is(err, errNumber) || errors.Is(err, errForeign)
	}

	numbers := h.readNumbering(base)
	for _, n := range ownedBy(base, o) {
		dir := numbered(base, n)
		err := h.take(o, dir, numbers.of(n), maxN)
		if errors.Is(err, filelock.ErrLocked) && o.Owner.isProgram() && isCaredFor(dir) {
			err = h.takeFromCaretaker(o, dir, numbers.of(n))
		}
		if !inUse(err) {
			return err
		}
	}

	// No earlier directory is available, so take the first one for which both the directory and its
	// number are free.
	for n := 1; n <= maxN; n++ {
		err := h.takeWithNumber(o, base, n, numbers)
		if _, ok := errors.AsType[*queueError](err); ok {
			h.Passed = append(h.Passed, err)
		} else if !inUse(err) {
			return err
		}
	}
	return errNumber
}

// takeWithNumber reserves the state directory n, and the number that belongs to it.
func (h *Home) takeWithNumber(o *Options, base string, n int, numbers numbering) error {
	dir := numbered(base, n)

	// Check the owner before locking. Even a brief lock could make the rightful owner lose its
	// directory, if it is starting at the same time.
	if was, _ := ReadOwner(dir); o.Owner != nil && was.Program != "" && o.fitOf(dir, was) == IsForeign {
		return errForeign
	}

	if numbers.maySwap(o, base, n) {
		h.hasSwapped = true
		err := h.take(o, dir, 1, 1)
		h.hasSwapped = err == nil

		if !errors.Is(err, errNumber) { // with errNumber, the program is running and keeps number 1
			return err
		}
	}
	return h.take(o, dir, numbers.of(n), numbers.of(n))
}

// take reserves a state directory and the first free number from n to last, and removes what a dead
// agent left under the number. If it fails, it has reserved nothing.
func (h *Home) take(o *Options, stateDir string, n, last int) (err error) {
	if err := checkComplete(stateDir); err != nil {
		return err
	}

	h.StateDir = stateDir
	defer func() {
		if err != nil {
			h.program = nil
			h.releaseLocks()
		}
	}()

	if h.number, h.n, err = takeNumber(h.dir, n, last); err != nil {
		return err
	}
	h.N = h.n
	h.Socket = h.socket()

	err = h.lockState()
	if errors.Is(err, filelock.ErrLocked) {
		return fmt.Errorf("the state directory %s %w by another agent; hint: give this agent its own with -state-dir", h.StateDir, err)
	}
	if err != nil {
		return fmt.Errorf("can't use the state directory %s: %w; hint: make it writable for this user, or choose another with -state-dir", h.StateDir, Cause(err))
	}

	if err := h.takeOwnership(o); err != nil {
		return err
	}
	if err := h.clear(); err != nil {
		return err
	}
	return checkSocketPath(h.Socket)
}

// IncompleteBackup is the name of a marker file that a backup directory contains until the backup
// has finished.
const IncompleteBackup = "backup-incomplete"

func checkComplete(stateDir string) error {
	if _, err := os.Lstat(filepath.Join(stateDir, IncompleteBackup)); err == nil {
		return fmt.Errorf("%s is an incomplete backup; hint: use another backup", stateDir)
	}
	return nil
}

// takeNumber locks the first free number from n to last.
func takeNumber(dir string, n, last int) (*lock, int, error) {
	for ; n <= last; n++ {
		l, err := takeLock(filepath.Join(dir, strconv.Itoa(n)+".lock"))
		if err == nil {
			return l, n, nil
		}
		if !errors.Is(err, filelock.ErrLocked) {
			return nil, 0, fmt.Errorf("reserve a number for the agent in %s: %w", dir, err)
		}
	}
	return nil, 0, errNumber
}

// clear removes the files that an earlier agent left under the number.
func (h *Home) clear() error {
	for _, p := range []string{h.socket(), h.announcement()} {
		if err := os.RemoveAll(p); err != nil {
			return fmt.Errorf("remove the files of an earlier agent: %w", err)
		}
	}
	return nil
}

// lockState creates the state directory and locks it.
func (h *Home) lockState() error {
	dir, err := filepath.Abs(h.StateDir)
	if err != nil {
		return err
	}
	h.StateDir = dir

	if err := MakeDirs(dir, h.env.stateMode()); err != nil {
		return err
	}

	if err := h.openBackup(); err != nil {
		return err
	}

	if h.stateInfo, err = os.Stat(dir); err != nil {
		return err
	}
	h.state, err = takeLock(h.Path("lock"))
	return err
}

// openBackup changes the private mode of a restored backup to the usual mode of a state directory,
// which matters only for root. It recognizes a backup by its having a key but no lock file yet.
func (h *Home) openBackup() error {
	_, noKey := os.Lstat(h.Path("node.key"))
	_, noLock := os.Lstat(h.Path("lock"))
	if noKey != nil || noLock == nil || h.env.UID != 0 {
		return nil
	}
	return os.Chmod(h.StateDir, h.env.stateMode())
}

// MakeStateDir creates a directory and its missing parents, with the mode that this user's agents
// use for state directories.
func MakeStateDir(dir string) error { return MakeDirs(dir, OSEnv().stateMode()) }

// stateMode returns the mode for state directories. Root's directories can be traversed by others,
// because tasks that run as another user must reach their work directories.
func (e *Env) stateMode() fs.FileMode {
	if e.UID == 0 {
		return 0o711
	}
	return 0o700
}

// Unlisted returns a home in stateDir that has no number or socket, so Find doesn't see it. Unlike
// with Temporary, Release keeps the directory.
func Unlisted(stateDir string) (*Home, error) {
	if err := checkComplete(stateDir); err != nil {
		return nil, err
	}

	h := &Home{StateDir: stateDir, env: OSEnv()}
	if err := h.lockState(); err != nil {
		return nil, fmt.Errorf("can't use the state directory %s: %w; hint: give each agent its own writable directory", stateDir, Cause(err))
	}
	return h, nil
}

// Temporary returns a home without a number or a socket. It creates a new state directory in
// parent, or in the system's temporary directory if parent is empty. Release removes it.
func Temporary(parent string) (*Home, error) {
	dir, err := os.MkdirTemp(parent, "scagent-")
	if err != nil {
		return nil, fmt.Errorf("can't create a temporary state directory: %w; hint: set TMPDIR to a writable directory", err)
	}

	h := &Home{StateDir: dir, env: OSEnv()}
	if err := os.Chmod(dir, h.env.stateMode()); err != nil {
		return nil, fmt.Errorf("temporary state directory: %w", err)
	}
	return h, nil
}

// Cause strips the path from a *fs.PathError, for messages that already mention it. It returns
// other errors unchanged.
func Cause(err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return pathErr.Err
	}
	return err
}
