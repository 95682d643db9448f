package home

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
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
var ErrNoAgent = errors.New("no agent answers")

// cannotUse returns the error when agents run on this host, but a client without an address may use none of
// them.
func cannotUse(agents []Agent) error {
	list := make([]string, len(agents))
	for i, a := range agents {
		if a.Up {
			list[i] = fmt.Sprintf("%q (pid %d, unix://%s) is in another network namespace", a.Name, a.Pid, a.Socket)
		} else {
			list[i] = fmt.Sprintf("unix://%s is still starting", a.Socket)
		}
	}
	return fmt.Errorf("no agent runs in this network namespace, but %s; name one with -addr, wait until it has started, or start one here with `scagent agent`", strings.Join(list, ", "))
}

// NoAccessError is the error when this user may not open the socket of an agent.
type NoAccessError struct {
	Socket string
	Group  string // may open it, besides the owner; empty: none
}

func (e *NoAccessError) Error() string {
	if e.Group == "" {
		return fmt.Sprintf("the agent at unix://%s serves its owner alone; run this as that user, or restart the agent with -api-group GROUP, a group that you are in", e.Socket)
	}
	return fmt.Sprintf("the agent at unix://%s serves its owner and the group %q; join that group, or run this as a user who is in it", e.Socket, e.Group)
}

// Unwrap returns fs.ErrPermission.
func (e *NoAccessError) Unwrap() error { return fs.ErrPermission }

// NoAccess returns the error for a socket that this user may not open.
func NoAccess(socket string) *NoAccessError {
	return &NoAccessError{Socket: socket, Group: socketGroup(socket)}
}

// Find returns the agent for a client without an address: that with the lowest number of the same
// user and network namespace, else root's. Its error is ErrNoAgent if no agent runs,
// and a *NoAccessError if this user may not open the socket of the only ones. Connect with a Dialer.
func Find() (*Agent, error) { return OSEnv().Find() }

// Find is the function Find for this environment.
func (e *Env) Find() (*Agent, error) {
	ns, err := e.NetNS()
	if err != nil {
		return nil, err
	}

	var others []Agent
	var denied *NoAccessError
	for _, a := range e.agents() {
		if eligible := e.mayBeInNetNS(a, ns); !eligible {
			others = append(others, a)
			continue
		}
		if err := e.MayOpen(a.Socket); !errors.Is(err, fs.ErrPermission) {
			return &a, nil
		}
		if denied == nil {
			denied = NoAccess(a.Socket)
		}
	}

	switch {
	case denied != nil:
		return nil, denied
	case len(others) > 0:
		return nil, cannotUse(others)
	}

	var tried []string
	for _, uid := range e.users() {
		tried = append(tried, e.searchedDirs(uid)...)
	}
	return nil, fmt.Errorf("%w: there is none in %s; start one with `scagent agent`, or name another with -addr", ErrNoAgent, strings.Join(tried, " or "))
}

// Running returns the agents of this user and of root on this host.
func Running() []Agent { return OSEnv().agents() }

// FindHTTP returns the agent that serves its API over TCP at one of the URLs, of which earlier
// ones take precedence. It considers only agents of this user and of root, in this network
// namespace. In another namespace, the same address may belong to another program. If there is no
// such agent, the error is ErrNoAgent.
func FindHTTP(urls ...string) (*Agent, error) { return OSEnv().FindHTTP(urls...) }

// FindHTTP is the function FindHTTP for this environment.
func (e *Env) FindHTTP(urls ...string) (*Agent, error) {
	ns, err := e.NetNS()
	if err != nil {
		return nil, err
	}

	all := e.agents()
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

// agents returns the running agents of these users. For each user, the lowest number is first.
func (e *Env) agents() (all []Agent) {
	for _, uid := range e.users() {
		var found []Agent
		for _, dir := range e.searchedDirs(uid) {
			found = append(found, agentsIn(dir, uid, e.systemDir())...)
		}
		slices.SortStableFunc(found, func(a, b Agent) int { return cmp.Compare(a.N, b.N) })
		all = append(all, found...)
	}
	return all
}

// agentsIn returns the running agents of a directory. It ignores a directory that others can write
// to: no agent uses one, and anyone could have made the socket. The system's directory may belong
// to any user, because only root can give it away.
func agentsIn(dir string, uid int, system string) []Agent {
	err := checkDir(dir, uid)
	if err != nil && dir == system {
		err = checkDir(dir, anyUser)
	}
	if err != nil {
		return nil
	}

	entries, _ := os.ReadDir(dir) // a directory that cannot be read has no agents for this user
	var live []Agent
	for _, e := range entries {
		number, ok := strings.CutSuffix(e.Name(), ".lock")
		n, err := strconv.Atoi(number)
		if !ok || err != nil || !isAgentNumber(n) {
			continue
		}

		a := Agent{N: n, UID: uid, Socket: filepath.Join(dir, number+".sock")}
		a.Up = ReadJSON(filepath.Join(dir, number+".json"), &a.Announcement)
		held, err := locked(filepath.Join(dir, e.Name()))
		if errors.Is(err, fs.ErrPermission) { // another user's
			held = a.Up && running(a.Pid)
		}
		if held {
			live = append(live, a)
		}
	}
	return live
}
