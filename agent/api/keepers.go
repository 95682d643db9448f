package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
)

// Keepers answers GET and PUT /v1/keepers: the hosts that keep the detached jobs of the pool.
type Keepers struct {
	Keepers  []Keeper `json:"keepers"`           // empty: each job stays on the host where it was submitted
	Majority bool     `json:"majority"`          // the keepers have a leader
	Running  bool     `json:"running"`           // the leader runs the member pool
	Problem  string   `json:"problem,omitempty"` // one line: what is wrong, and the remedy

	SetAside []CopyAside `json:"set_aside,omitempty"` // of this host, of the keepers, and of former keepers that the leader knows
}

// CopyAside is a copy of the jobs that a keeper no longer uses, and that may be the only one of some job.
type CopyAside struct {
	Host   string `json:"host"` // its name
	Dir    string `json:"dir"`  // a state directory on that host
	Reason string `json:"reason"`
}

// String returns one line: where the copy is, why, and what to do.
func (c CopyAside) String() string {
	return fmt.Sprintf("%s has set a copy of the jobs aside in %s, because %s; to read its jobs before you remove it, see: scagent help keep", c.Host, c.Dir, c.Reason)
}

// Keeper is a host of Keepers.
type Keeper struct {
	ID           string `json:"id"`
	Name         string `json:"name"`
	State        string `json:"state"`
	Lacks        string `json:"lacks"`           // what it lacks to be a full copy, such as "3 files"; empty: nothing
	Since        *Time  `json:"since,omitempty"` // since when it lacks something, as far as the leader knows
	LastEntry    uint64 `json:"last_entry"`      // the index of the last entry of its log
	MissingFiles int    `json:"missing_files"`
	FreeBytes    int64  `json:"free_bytes"`
}

// The states of a Keeper.
const (
	KeeperLeader   = "leader"
	KeeperFollower = "follower"
	KeeperJoining  = "joining" // it gets a copy, and has no vote yet
	KeeperLeaving  = "leaving" // it stays until the others have everything
	KeeperAway     = "away"
)

// KeepRequest is the body of PUT /v1/keepers. Exactly one field is set.
type KeepRequest struct {
	Hosts   []string `json:"hosts,omitempty"`   // names or ids of one or three members
	None    bool     `json:"none,omitempty"`    // the pool shall have no keepers
	Recover bool     `json:"recover,omitempty"` // this host goes on alone, after the majority was lost for good
}

// Codes of errors about keepers.
const (
	CodeCannotKeep = "cannot_keep"
	CodeNoMajority = "no_majority"
)

// KeepHere is the value of OptionsSpec.Keep for a job that stays on this host although the pool has keepers.
const KeepHere = "here"

// Keeping lists and changes the keepers.
type Keeping interface {
	Keepers(ctx context.Context) Keepers
	Keep(ctx context.Context, r KeepRequest) error
}

func (h *handler) keepers(w http.ResponseWriter, r *http.Request) error {
	if h.o.Keeping == nil {
		return notFound(r)
	}
	if err := h.o.Owners().checkAskKeepers(); err != nil {
		return err
	}
	return answer(w, h.o.Keeping.Keepers(r.Context()), nil)
}

func (h *handler) keep(r *http.Request, req KeepRequest) (any, error) {
	hosts := len(req.Hosts) > 0
	switch {
	case h.o.Keeping == nil:
		return nil, notFound(r)
	case req.None && req.Recover, hosts == (req.None || req.Recover):
		return nil, BadRequest("want exactly one of hosts, none and recover")
	}

	if err := h.o.Keeping.Keep(r.Context(), req); err != nil {
		return nil, err
	}
	return h.o.Keeping.Keepers(r.Context()), nil
}

// Summary returns one line: the keepers, what each lacks, and the problem.
func (k *Keepers) Summary() string {
	var hosts []string
	for _, h := range k.Keepers {
		hosts = append(hosts, fmt.Sprintf("%s (%s, lacks %s)", h.Name, h.State, cmp.Or(h.Lacks, "nothing")))
	}
	return strings.TrimPrefix(k.Problem+"; keepers: ", "; ") + strings.Join(hosts, ", ")
}

// OfKeepers reports whether the member is a keeper, or may be the member pool that they run.
func (m Member) OfKeepers() bool { return m.Keeper || m.Name == "pool" }
