package home

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Agent is a running agent of this host.
type Agent struct {
	N      int
	UID    int    // its user
	Socket string // path
	Up     bool   // it has announced itself; otherwise it is still starting, or the disk is full
	Announcement
}

// ErrNoAgent is the error when no agent runs on this host, as far as this user can see.
var ErrNoAgent = errors.New("no agent is running")

// cannotUse returns the error for the case that agents are running on this host, but Find can't
// choose any of them.
func cannotUse(agents []Agent) error {
	list := make([]string, len(agents))
	for i, a := range agents {
		if a.Up {
			list[i] = fmt.Sprintf("%q (pid %d, unix://%s) is in another network namespace", a.Name, a.Pid, a.Socket)
		} else {
			list[i] = fmt.Sprintf("unix://%s is still starting", a.Socket)
		}
	}
	return fmt.Errorf("no agent is running in this network namespace; note: %s; hint: wait for a starting agent, choose one with -addr, or start one here with: scagent agent", strings.Join(list, ", "))
}

// NoAccessError is the error when this user may not open the socket of an agent.
type NoAccessError struct {
	Socket string
	Group  string // the group that may also open it, if any
}

func (e *NoAccessError) Error() string {
	if e.Group == "" {
		return fmt.Sprintf("the agent at unix://%s is restricted to its owner; hint: run this as that user, with sudo if that is root, or restart the agent with -api-group and a group that you're in", e.Socket)
	}
	return fmt.Sprintf("the agent at unix://%s is restricted to its owner and the group %q; hint: join that group, or run this as one of its members", e.Socket, e.Group)
}

// Unwrap returns fs.ErrPermission.
func (e *NoAccessError) Unwrap() error { return fs.ErrPermission }

// NoAccess returns the error for a socket that this user may not open.
func NoAccess(socket string) *NoAccessError {
	return &NoAccessError{Socket: socket, Group: socketGroup(socket)}
}

// Find returns the agent that a client should use when it was given no address. That is the
// lowest-numbered agent of the same user and network namespace, or else one of root's. An agent
// embedded in a program is chosen only if there is no other. Connect to the result with a Dialer.
//
// The error is ErrNoAgent if no agent is running, and a *NoAccessError if this user may not open
// the socket of any candidate.
func Find() (*Agent, error) { return OSEnv().Find() }

// Find works like the package-level Find, but uses e instead of the process's environment.
func (e *Env) Find() (*Agent, error) {
	ns, err := e.NetNS()
	if err != nil {
		return nil, err
	}

	var others []Agent
	var program *Agent
	var denied *NoAccessError
	for a := range e.agents() {
		if eligible := e.mayBeInNetNS(a, ns); !eligible {
			others = append(others, a)
			continue
		}

		switch err := e.MayOpen(a.Socket); {
		case errors.Is(err, fs.ErrPermission):
			denied = cmp.Or(denied, NoAccess(a.Socket))
		case a.isProgram():
			program = cmp.Or(program, &a)
		default:
			return &a, nil
		}
	}

	switch {
	case program != nil:
		return program, nil
	case denied != nil:
		return nil, denied
	case len(others) > 0:
		return nil, cannotUse(others)
	}

	var tried []string
	for _, uid := range e.users() {
		tried = append(tried, e.searchedDirs(uid)...)
	}
	return nil, fmt.Errorf(`%w; note: looked in %s; hint: start one with "scagent agent", or choose another with -addr`, ErrNoAgent, strings.Join(tried, " or "))
}

// FindHTTP returns the agent that serves its API over TCP at one of the URLs, of which earlier
// ones take precedence. It considers only agents of this user and of root, in this network
// namespace. In another namespace, the same address may belong to another program. If there is no
// such agent, the error is ErrNoAgent.
func FindHTTP(urls ...string) (*Agent, error) { return OSEnv().FindHTTP(urls...) }

// FindHTTP works like the package-level FindHTTP, but uses e instead of the process's environment.
func (e *Env) FindHTTP(urls ...string) (*Agent, error) {
	ns, err := e.NetNS()
	if err != nil {
		return nil, err
	}

	all := slices.Collect(e.agents())
	for _, u := range urls {
		i := slices.IndexFunc(all, func(a Agent) bool { return a.Up && a.NetNS == ns && a.HTTP == u })
		if i >= 0 {
			return &all[i], nil
		}
	}
	return nil, ErrNoAgent
}

// users returns the users whose agents a client may use, its own first.
func (e *Env) users() []int {
	if e.UID > 0 {
		return []int{e.UID, 0}
	}
	return []int{e.UID}
}

// agents yields the running agents of this user and then of root, each in order of their numbers.
// It opens an agent's files only when the caller gets that far, because lock files accumulate from
// all the agents that have ever run.
func (e *Env) agents() iter.Seq[Agent] {
	return func(yield func(Agent) bool) {
		for _, uid := range e.users() {
			for _, c := range e.candidates(uid) {
				a, isRunning := c.read(uid)
				if isRunning && !yield(a) {
					return
				}
			}
		}
	}
}

// candidate is the lock file of an agent that may have ended.
type candidate struct {
	n    int
	dir  string
	stem string // the name of the agent's files, without a suffix
}

// candidates returns the candidates of a user, the lowest number first.
func (e *Env) candidates(uid int) (all []candidate) {
	for _, dir := range e.searchedDirs(uid) {
		all = append(all, candidatesIn(dir, uid, e.systemDir())...)
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.n, b.n) })
	return all
}

// candidatesIn returns the agent lock files in dir. It ignores a directory that others can write
// to, because no agent uses one, and anyone could have created a socket there. The system directory
// may belong to any user, because only root can change its owner.
func candidatesIn(dir string, uid int, system string) (found []candidate) {
	err := checkDir(dir, uid)
	if err != nil && dir == system {
		err = checkDir(dir, anyUser)
	}
	if err != nil {
		return nil
	}

	entries, _ := os.ReadDir(dir) // a directory that cannot be read has no agents for this user
	for _, e := range entries {
		stem, isLock := strings.CutSuffix(e.Name(), ".lock")
		if !isLock {
			continue
		}
		if n, err := strconv.Atoi(stem); err == nil && isAgentNumber(n) {
			found = append(found, candidate{n: n, dir: dir, stem: stem})
		}
	}
	return found
}

// read returns the agent that the files of c describe.
func (c candidate) read(uid int) (a Agent, isRunning bool) {
	path := filepath.Join(c.dir, c.stem)
	a = Agent{N: c.n, UID: uid, Socket: path + ".sock"}
	a.Up = ReadJSON(path+".json", &a.Announcement)

	held, err := locked(path + ".lock")
	if errors.Is(err, fs.ErrPermission) { // the lock belongs to another user, so check the pid instead
		held = a.Up && running(a.Pid)
	}
	return a, held
}
