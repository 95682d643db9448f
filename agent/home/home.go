package home

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Home has the files of one agent. Its exported fields are constant.
type Home struct {
	N        int     // the number that Claim reserved; 0: a temporary home, without socket
	StateDir string  // absolute path of the state directory, which only this agent uses
	Socket   string  // path of the socket of the local API when Claim returned, see Where
	Moved    bool    // Claim chose a state directory that belonged to an agent of another cluster
	Passed   []error // one for each free state directory that has queued tasks of another cluster

	// Predecessor had the state directory before. It is zero for a new one.
	Predecessor Owner

	group string // Options.Group
	gid   int    // its number; -1 without one
	env   *Env
	dir   string // of the socket

	stateInfo  fs.FileInfo // of StateDir
	hasSwapped bool        // Claim has given a new directory the number 1, see numbering

	program    *Owner            // without a name; nil unless the home is that of a copy of a program
	services   Services          // see Options
	isHere     func(string) bool // see Options
	startsHere sync.Map          // the ProgramDir.LastStart of other directories of this host, by their paths

	mu         sync.Mutex // guards the fields below
	n          int        // the current number: N, unless another agent has taken that, see Mend
	number     *lock      // of n
	state      *lock      // of StateDir
	unrecorded *ownerFile // the owner of StateDir while the disk is too full to record it; otherwise nil
	listener   *Listener  // nil before Listen
	announced  []byte     // nil before Announce
}

// Announcement is the content of N.json, which describes the agent that has the number.
type Announcement struct {
	Pid       int    `json:"pid"`
	NetNS     uint64 `json:"netns"` // inode of its network namespace
	ID        string `json:"id"`    // node id
	Name      string `json:"name"`
	Group     string `json:"group,omitempty"`      // may open the socket, as the owner may
	HTTP      string `json:"http,omitempty"`       // URL of the API over TCP, http://IP:PORT
	TokenFile string `json:"token_file,omitempty"` // with the token that this API requires
	StateDir  string `json:"state_dir"`
	// SecretFile is the file with the secret, or the one that the agent would write for an invitation.
	SecretFile string    `json:"secret_file,omitempty"`
	StartedAt  time.Time `json:"started_at"`
	// Program names the program that embeds the agent, or is Command. It is empty up to release 8.
	Program string `json:"program,omitempty"`
}

func (h *Home) socket() string { return filepath.Join(h.dir, strconv.Itoa(h.n)+".sock") }

func (h *Home) announcement() string { return filepath.Join(h.dir, strconv.Itoa(h.n)+".json") }

// Where returns the current path of the socket. It differs from Home.Socket if that was removed and
// another agent has taken its number, see Mend. It is empty if the agent has no socket.
func (h *Home) Where() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.N == 0 || h.env.NoSockets {
		return ""
	}
	return h.socket()
}

// Dirs returns the state directory, and the usual directories for the state and the sockets of this user's agents.
// Some may not exist.
func (h *Home) Dirs() []string {
	dirs := append([]string{h.StateDir, h.env.systemDir()}, h.env.searchedDirs(h.env.UID)...)
	if base := h.env.stateBase(); base != "" {
		dirs = append(dirs, base)
	}
	return dirs
}

// Listen creates the socket. From the start, only its owner, root and members of Options.Group can
// open it. Release removes it.
func (h *Home) Listen() (*Listener, error) {
	if h.Socket == "" {
		return nil, errors.New("a temporary home has no socket")
	}

	h.mu.Lock()
	defer h.mu.Unlock()

	l, err := h.listen()
	if err != nil {
		return nil, err
	}

	h.listener = &Listener{path: h.Where, uid: h.env.UID, gid: h.gid}
	h.listener.socket.Store(l)
	return h.listener, nil
}

// listen creates the socket at its current path.
func (h *Home) listen() (*net.UnixListener, error) {
	l, err := listen(h.socket(), h.gid)
	if h.gid >= 0 && errors.Is(err, errNotGiven) {
		return nil, cannotGive(h.group)
	}
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", h.socket(), err)
	}
	return l, nil
}

// errNotGiven is the error when the system does not let the agent change the group of the socket.
var errNotGiven = errors.New("can't set the socket's group")

func cannotGive(group string) error {
	return fmt.Errorf("this user can't assign the API socket to the group %q; hint: join the group, run the agent as root, or choose another group with -api-group", group)
}

// Access returns the mode of the socket, and the group that may open it besides its owner, as the
// file system has them. Both are empty if there is no socket.
func (h *Home) Access() (mode, group string) {
	socket := h.Where()
	fi, err := os.Lstat(socket)
	if err != nil {
		return "", ""
	}
	return fmt.Sprintf("%04o", fi.Mode().Perm()), socketGroup(socket)
}

// Announce tells clients that the agent is up, so that Find returns it. It fills in the fields that
// this package knows.
func (h *Home) Announce(a Announcement) error {
	if h.N == 0 {
		return nil
	}

	ns, err := h.env.NetNS()
	if err != nil {
		return err
	}

	a.Pid = os.Getpid()
	a.NetNS = ns
	a.Group = h.group
	a.StateDir = h.StateDir
	a.StartedAt = time.Now().UTC()
	b, err := json.Marshal(a)
	if err != nil {
		return err
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	h.announced = append(b, '\n')
	_, err = h.writeAnnouncement()
	return err
}

// writeAnnouncement reports whether there was room for the announcement. Mend calls it again.
func (h *Home) writeAnnouncement() (written bool, err error) {
	err = WriteFile(h.announcement(), h.announced, 0o644)
	if err != nil && !fsutil.NoSpace(err) {
		return false, fmt.Errorf("announce the agent: %w", err)
	}
	return err == nil, nil
}

// Path returns the path of a file or directory in the state directory.
func (h *Home) Path(name string) string { return filepath.Join(h.StateDir, name) }

// Release gives the number and the state directory back, and removes the socket and the
// announcement. Its error names the files that could not be removed; the number is free anyway. It
// may be called twice.
func (h *Home) Release() error {
	h.mu.Lock()
	defer h.mu.Unlock()

	var errs []error
	if h.number != nil && h.number.check() == nil { // otherwise the files belong to another agent
		errs = append(errs, os.RemoveAll(h.announcement()), os.RemoveAll(h.socket()))
	}

	h.releaseLocks()
	if h.N == 0 && h.stateInfo == nil { // see Temporary
		errs = append(errs, os.RemoveAll(h.StateDir))
	}
	return errors.Join(errs...)
}

func (h *Home) releaseLocks() {
	h.number.release()
	h.state.release()
	h.number = nil
	h.state = nil
}
