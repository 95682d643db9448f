package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Keepers answers GET and PUT /v1/keepers: the hosts that keep the detached jobs of the pool.
type Keepers struct {
	Keepers  []Keeper `json:"keepers"`           // empty: each job stays on the host where it was submitted
	Majority bool     `json:"majority"`          // the keepers have a leader
	Running  bool     `json:"running"`           // the leader runs the member pool
	Problem  string   `json:"problem,omitempty"` // one line: what is wrong, and the remedy

	StartFailed bool `json:"start_failed,omitempty"` // the member pool does not start on the leader; Problem says why

	SetAside []CopyAside `json:"set_aside,omitempty"` // of this host, of the keepers, and of former keepers that the leader knows

	Retention KeeperRetention `json:"retention,omitzero"` // zero without keepers, and before release 7
}

// KeeperRetention has the limits of the keepers for ended jobs.
type KeeperRetention struct {
	Seconds float64 `json:"seconds"`
	Tasks   int     `json:"tasks"`
	Bytes   int64   `json:"bytes"`
}

// CopyAside is a copy of the jobs that a keeper no longer uses, and that may be the only one of some job.
type CopyAside struct {
	Host   string `json:"host"` // its name
	Dir    string `json:"dir"`  // a state directory on that host
	Reason string `json:"reason"`
}

// String returns one line: where the copy is, why, and what to do.
func (c CopyAside) String() string {
	return fmt.Sprintf("%s set its copy of the jobs aside in %s, because %s (to read the jobs before you delete it, see: scagent help keep)", c.Host, c.Dir, c.Reason)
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

// Summary returns one line: the keepers, what each lacks, and the problem.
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

// OfKeepers reports whether the member is a keeper, or may be the member pool that they run.
func (m Member) OfKeepers() bool { return m.Keeper || m.Name == "pool" }

// WhyNoJobs returns one line on why the member pool has not answered, with the remedy. Problem alone may be empty
// then, or may be about a keeper that the others do not need.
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

// IsAboutKeepers reports whether an agent has answered that a job is with the keepers, which do not answer.
func IsAboutKeepers(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.WithKeepers
}
