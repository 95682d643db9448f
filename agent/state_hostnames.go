package agent

import (
	"context"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/scagent/scagent/agent/home"
)

// namesFile is the file in the state directory that stores the hostNames. It is separate from
// hostFile.
const namesFile = "names.json"

// maxNames limits hostNames.Names.
const maxNames = 64

// hostNames records the names that a state directory's host has had, so that users still own their
// jobs after a rename. See package ownership.
type hostNames struct {
	Machine  string   `json:"machine"`  // as in hostID
	Hostname string   `json:"hostname"` // the host name at the first start
	Names    []string `json:"names"`    // the node's default names: the first, then the others by last use
}

// rememberNames restores the names of this host, and adds the present one.
func (a *Agent) rememberNames(context.Context) error {
	if a.cfg.Temporary || a.isCaretaker() {
		return nil
	}

	stored := readHostNames(a.home.StateDir)
	now := hostIDOf(a.home.StateDir)

	a.names = stored
	if len(stored.Names) == 0 {
		a.names = namesOfLastStart(a.home)
	}
	if !a.names.applyTo(&now, a.home.N) {
		a.names = hostNames{Hostname: now.Name}
	}
	a.names.Machine = now.Machine
	a.names.add(nodeName(now.Name, a.home.N))

	if names := a.ownerHosts(); len(names) > 0 && names[0] != a.name {
		a.queue.firstHost = names[0]
	}

	if reflect.DeepEqual(a.names, stored) {
		return nil
	}
	if err := home.WriteJSON(a.home.Path(namesFile), a.names); err != nil {
		a.logger.Warn("agent: can't save the host name, so users may not be recognized as the owners of new jobs if it changes", "err", err)
	}
	return nil
}

// ownerHosts returns the host names that can appear in the owners of this node's jobs. It returns
// nil if Config.Name is set, because the user has then chosen a fixed identity.
func (a *Agent) ownerHosts() []string {
	if a.cfg.Name != "" {
		return nil
	}
	return slices.Clone(a.names.Names)
}

// readHostNames returns the names in a state directory, or none.
func readHostNames(stateDir string) (h hostNames) {
	if !home.ReadJSON(filepath.Join(stateDir, namesFile), &h) {
		return hostNames{}
	}
	return h
}

// namesOfLastStart returns the host name from the last start, for a directory without that list,
// which has no namesFile. It returns the zero value if the name is unknown.
func namesOfLastStart(h *home.Home) hostNames {
	last, _ := readHostID(h.StateDir)
	if last.Name == "" {
		return hostNames{}
	}
	return hostNames{Machine: last.Machine, Hostname: last.Name, Names: []string{nodeName(last.Name, h.N)}}
}

// applyTo reports whether h belongs to this host, rather than to a host from which the state
// directory was copied. It ignores network cards, because a laptop may change their addresses
// together with its name.
func (h *hostNames) applyTo(host *hostID, n int) bool {
	if len(h.Names) == 0 {
		return false
	}

	hasKeptName := h.Names[len(h.Names)-1] == nodeName(host.Name, n)
	return h.Machine == host.Machine || hasKeptName
}

// add moves or appends name to the end of h.Names. The first entry never moves, so the first name
// can occur twice.
func (h *hostNames) add(name string) {
	if len(h.Names) == 0 || slices.Equal(h.Names, []string{name}) {
		h.Names = []string{name}
		return
	}

	later := slices.DeleteFunc(slices.Clone(h.Names[1:]), func(other string) bool { return other == name })
	later = append(later, name)

	excess := max(0, 1+len(later)-maxNames)
	h.Names = slices.Concat(h.Names[:1], later[excess:])
}
