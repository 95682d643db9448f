package api

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Keepers is the response to GET and PUT /v1/keepers. It describes the keepers, which are the hosts
// that manage the pool's detached jobs. Their leader runs those jobs through an extra member named
// "pool".
type Keepers struct {
	Keepers  []Keeper `json:"keepers"`           // empty: each job stays on the host where it was submitted
	Majority bool     `json:"majority"`          // the keepers have a leader
	Running  bool     `json:"running"`           // the leader is running the member "pool"
	Problem  string   `json:"problem,omitempty"` // one line: what is wrong, and the remedy

	StartFailed bool `json:"start_failed,omitempty"` // the leader can't start the member "pool"; Problem says why

	SetAside []CopyAside `json:"set_aside,omitempty"` // copies on this host, the keepers, and former keepers that the leader knows

	Retention KeeperRetention `json:"retention,omitzero"` // zero if there are no keepers
}

// KeeperRetention contains the limits up to which the keepers retain ended jobs.
type KeeperRetention struct {
	Seconds float64 `json:"seconds"`
	Tasks   int     `json:"tasks"`
	Bytes   int64   `json:"bytes"`
}

// CopyAside describes a copy of the pool's jobs that a keeper has set aside and no longer uses. It
// may be the only remaining copy of some jobs.
type CopyAside struct {
	Host   string `json:"host"` // the host's name
	Dir    string `json:"dir"`  // a state directory on that host
	Reason string `json:"reason"`
}

// String returns one line: where the copy is, why, and what to do.
func (c CopyAside) String() string {
	return fmt.Sprintf("%s set its copy of the jobs aside in %s, because %s (to read the jobs before you delete it, see: scagent help keep)", c.Host, c.Dir, c.Reason)
}

// Keeper describes one of the hosts that manage the pool's detached jobs.
type Keeper struct {
	ID           string `json:"id"`
	Name         string `json:"name"`
	State        string `json:"state"`
	Lacks        string `json:"lacks"`           // what it is missing, such as "3 files" or "a leader"; empty if it is up to date
	Since        *Time  `json:"since,omitempty"` // since when it has been behind, as far as the leader knows
	LastEntry    uint64 `json:"last_entry"`      // the index of the last entry of its log
	MissingFiles int    `json:"missing_files"`
	FreeBytes    int64  `json:"free_bytes"`
}

// The states of a Keeper.
const (
	KeeperLeader   = "leader"
	KeeperFollower = "follower"
	KeeperJoining  = "joining" // it is receiving its copy, and can't vote yet
	KeeperLeaving  = "leaving" // it stays until the others have everything
	KeeperAway     = "away"
)

// KeepRequest is the body of PUT /v1/keepers. Exactly one field is set.
type KeepRequest struct {
	Hosts   []string `json:"hosts,omitempty"`   // names or ids of one or three members
	None    bool     `json:"none,omitempty"`    // stop using keepers
	Recover bool     `json:"recover,omitempty"` // continue with this host alone, after the majority was lost for good
}

// Codes of errors about keepers.
const (
	CodeCannotKeep = "cannot_keep"
	CodeNoMajority = "no_majority"
)

// KeepHere is the value of OptionsSpec.Keep that keeps a job on this host, even if the pool has
// keepers.
const KeepHere = "here"

// Summary returns one line with the problem, if any, and the state of each keeper.
func (k *Keepers) Summary() string {
	var hosts []string
	for _, h := range k.Keepers {
		condition := "up to date"
		switch {
		case h.State == KeeperAway:
			condition = "not responding"
		case h.Lacks != "":
			condition = "lacks " + h.Lacks
		}
		hosts = append(hosts, fmt.Sprintf("%s (%s, %s)", h.Name, h.State, condition))
	}
	return strings.TrimPrefix(k.Problem+"; note: keepers: ", "; note: ") + strings.Join(hosts, ", ")
}

// OfKeepers reports whether m is a keeper, or may be the member "pool" that the keepers run.
func (m Member) OfKeepers() bool { return m.Keeper || m.Name == "pool" }

// WhyNoJobs explains in one line why the keepers' member "pool" didn't answer, and what to do.
// Problem isn't enough for this: it may be empty, or concern a keeper that the others don't need.
func (k *Keepers) WhyNoJobs() string {
	leader := slices.IndexFunc(k.Keepers, func(h Keeper) bool { return h.State == KeeperLeader })
	switch {
	case leader >= 0 && k.Running:
		name := k.Keepers[leader].Name
		return fmt.Sprintf("%s leads the keepers, but its member \"pool\" isn't responding; hint: if this continues, open the port just above the agent's port on %s, or run: scagent doctor", name, name)
	case leader >= 0 && !k.StartFailed:
		return fmt.Sprintf("%s leads the keepers, but is still loading their jobs; hint: try again, or check them with: scagent keep", k.Keepers[leader].Name)
	case k.Problem != "":
		return k.Problem
	}
	return "the keepers aren't responding; hint: if this continues, run: scagent doctor"
}

// IsAboutKeepers reports whether err says that a job is, or may be, managed by the keepers, and
// that they aren't answering.
func IsAboutKeepers(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.WithKeepers
}
