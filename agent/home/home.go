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

// Home manages the files of one agent: its state directory, socket and locks. Its exported fields
// never change.
type Home struct {
	N        int     // the number that Claim reserved; 0 for a home without a socket
	StateDir string  // absolute path of the state directory, which only this agent uses
	Socket   string  // path of the API socket when Claim returned; Where gives the current one
	Moved    bool    // Claim chose a state directory that belonged to an agent of another cluster
	Passed   []error // an error for each free directory that was skipped for another cluster's queued tasks

	// Predecessor is the previous owner of the state directory. It is zero for a new directory.
	Predecessor Owner

	group string // Options.Group
	gid   int    // the group's ID, or -1 if there is none
	env   *Env
	dir   string // the directory that contains the socket

	stateInfo  fs.FileInfo // of StateDir
	hasSwapped bool        // Claim swapped numbers to give a new directory the number 1

	program    *Owner            // the owner without its name; nil unless a program embeds the agent
	services   Services          // from Options
	isHere     func(string) bool // from Options
	startsHere sync.Map          // by path, the ProgramDir.LastStart of other directories known to be this host's

	mu         sync.Mutex // guards the fields below
	n          int        // the current number: N, unless Mend had to choose another
	number     *lock      // the lock on n
	state      *lock      // the lock on StateDir
	unrecorded *ownerFile // the owner of StateDir while the disk is too full to record it; otherwise nil
	listener   *Listener  // nil before Listen
	announced  []byte     // nil before Announce
}

// Announcement describes a running agent to its clients. It is stored in N.json, where N is the
// agent's number.
type Announcement struct {
	Pid       int    `json:"pid"`
	NetNS     uint64 `json:"netns"` // inode of its network namespace
	ID        string `json:"id"`    // node id
	Name      string `json:"name"`
	Group     string `json:"group,omitempty"`      // the group that may also open the socket
	HTTP      string `json:"http,omitempty"`       // URL of the API over TCP, http://IP:PORT
	TokenFile string `json:"token_file,omitempty"` // the file with the token for the API over TCP
	StateDir  string `json:"state_dir"`
	// SecretFile is the path of the agent's secret. It is empty in an open pool.
	SecretFile string    `json:"secret_file,omitempty"`
	StartedAt  time.Time `json:"started_at"`
	// Program is the name of the program that embeds the agent, or Command for scagent itself.
	Program string `json:"program,omitempty"`
}

func (h *Home) socket() string { return filepath.Join(h.dir, strconv.Itoa(h.n)+".sock") }

func (h *Home) announcement() string { return filepath.Join(h.dir, strconv.Itoa(h.n)+".json") }

// Where returns the current path of the socket, or "" if the agent has none. It differs from
// Home.Socket if the agent's files were removed and another agent took its number, so that Mend had
// to choose a new one.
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
	if base := h.env.StateBase(); base != "" {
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

// Access returns the socket's current mode in the file system, and the group that may open it
// besides its owner. Both are empty if there is no socket.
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

// writeAnnouncement writes N.json. If the disk is full, it returns false without an error, and Mend
// tries again later.
func (h *Home) writeAnnouncement() (written bool, err error) {
	err = WriteFile(h.announcement(), h.announced, 0o644)
	if err != nil && !fsutil.NoSpace(err) {
		return false, fmt.Errorf("announce the agent: %w", err)
	}
	return err == nil, nil
}

// Path returns the path of a file or directory in the state directory.
//
// # Layout of the state directory
//
// Most entries are created on first use. The files are:
//
//	lock                   locked while an agent uses the directory
//	node.key, boot         the node's key, and the number of its last start
//	owner.json             the agent that the directory belongs to:
//	                       {"version":1,"cluster":"prod","name":"n1","program":"scagent"}.
//	                       For an embedded agent, "service" is a service.Record. "first" marks a swapped number
//	keys.json              marks the directory that stores the keyed jobs for all copies of its program
//	contact.json           how those copies reach its agent, as a Contact: {"node":"…","addr":"127.0.0.1:44201"}
//	port-wanted            locked while a new copy waits for the port that this copy has inherited
//	left.json              the number of unfinished jobs that a copy left behind when it stopped
//	caretaker              locked while another running copy has taken over the directory
//	wanted                 locked while a new copy waits for the caretaker to give the directory back
//	host ¹                 the machine, hardware addresses and host name at the last start:
//	                       {"machine":"…","cards":["02:…"],"name":"h1"}
//	names.json ¹           the first host name, and the node names that were derived from host names:
//	                       {"machine":"…","hostname":"h1","names":["h1","h2"]}
//	settings.json ¹        settings that were changed at run time (package state)
//	peers.json ¹           addresses of members, for the next start
//	schedules.json ¹       what the replicas of a Go program know about its schedules (package replicas)
//	secret                 replacements for the secret that the node has received from the pool
//	shared-secret          the path of the secret file, if other hosts may have that secret
//	default-secret         the default secret, if it has no other place (package secret)
//	removals.json          removals of hosts, and each member's key until 30 days after it was last seen
//	keepers.json           the keepers that the node knows
//	keepers-ended.json     the last 32 sets of keepers that ended on this node:
//	                       [{"pool":"NODE","epoch":0,"boot":1798588800000}]. An entry doesn't apply to a replica
//	                       in which the member "pool" has a later boot. "boot" may be missing
//	backup-incomplete      marks a backup that hasn't finished
//	api-token              the token for the API over TCP, if the agent serves that
//	hook-positions         for each hook and sender, the last event that started the hook (package hook)
//	blobs-families.json    the blobs with each project's versions and results, which can supply its files
//	blobs-versions.json    the last job that used each of those blobs, so that old versions can be removed
//	blobs-senders.json     hosts with slow links, and the blobs from them that can supply chunks
//
// The directories are:
//
//	journal/NODE              the journal of the node with this ID: tasks.db, with large values in values
//	blobs                     inputs, results and checkpoints
//	streams                   standard input that tasks read while it arrives
//	spools                    the output of attempts whose results no master has acknowledged
//	env, images, git/mirrors  cached directories: setups, image layers and mirrors of repositories
//	homes                     cached directories: the caches that project tasks keep in HOME
//	cache-dirs                cached directories: the -cache-dir directories of projects
//	git/home                  git's home directory, with its configuration
//	work/agent-N              the work directories of one start, including those kept by -keep-failed and
//	                          idle ones in laid-out. The file .brood identifies their processes after a crash
//	hooks/agent-N             the file .brood, which identifies the processes of hooks after a crash
//	backup-tmp                copies of the journal for backups in progress, removed at every start
//	reserve                   empty directories, which the agent removes so that it can start on a full disk
//	pool                      a keeper's replica of the pool's jobs
//	pool-set-aside-TIME-N     a replica that was set aside, with a note in set-aside.json
//	copy-of-NODE              the former state of a directory that turned out to be a copy of another node's
//
// ¹ Fields may be added without a new version.
//
// The journal has version 2, and the other files that record a version have version 1. An agent
// starts even if a file is missing, though without node.key it gets a new node ID. It also starts if
// a file other than the journal has a newer version than it knows. It doesn't start if node.key is
// damaged.
//
// # Cached directories
//
// Package dircache describes the layout of a cache entry, and the packages environment, rootfs, git
// and workdir describe the files in it. The size in "ready" is decimal, and "about" is optional:
// {"label":"npm …","files":5120}. At startup, an agent removes the entries that lack "ready" or
// contain "changing", which exists while git updates a mirror. There are three more paths:
//
//	task  in env: the path at which the setup ran, and at which tasks see it
//	home  in homes: the path at which tasks see their HOME
//	top   in images: marks the top layer of an image
//
// A worker replaces an entry that has lost "ready", "kept" or some of its files. To detect that, it
// counts the files before each use if there are at most 1,000. It counts a larger entry only after
// a restart and after a failed task, so a task may run into the damage first. To limit the cost,
// the next count comes only after 100 times as long as the last one took.
//
// Images in images/KEY and mirrors in git/own or git/uid-N have an obsolete layout, and are
// removed. The setups beside them are kept, though setups for -git run again.
func (h *Home) Path(name string) string { return filepath.Join(h.StateDir, name) }

// Release gives up the number and the state directory, and removes the socket and the announcement.
// If files can't be removed, the error lists them, but the number is freed anyway. It is safe to
// call Release twice.
func (h *Home) Release() error {
	h.mu.Lock()
	defer h.mu.Unlock()

	var errs []error
	if h.number != nil && h.number.check() == nil { // otherwise the files belong to another agent
		errs = append(errs, os.RemoveAll(h.announcement()), os.RemoveAll(h.socket()))
	}

	h.releaseLocks()
	if h.N == 0 && h.stateInfo == nil { // the home came from Temporary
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
