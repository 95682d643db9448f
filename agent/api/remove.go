package api

import "slices"

// CodeCannotRemove is the error code for a valid POST /v1/remove that the agent can't carry out.
const CodeCannotRemove = "cannot_remove"

// RemoveRequest is the body of POST /v1/remove, which shuts hosts out of the pool by giving the
// others a new secret. The response is a Removal.
type RemoveRequest struct {
	Hosts  []string `json:"hosts"`             // names or ids of the members to shut out
	DryRun bool     `json:"dry_run,omitempty"` // change nothing
	// Stay restricts the new secret to the members with these IDs, which come from Removal.Stay in
	// a dry run. Members that have joined since then don't get it. By default, every known member
	// except Hosts gets it.
	Stay []string `json:"stay,omitempty"`
}

// Removal describes which hosts are shut out, and which get the new secret.
type Removal struct {
	Removed []KnownHost `json:"removed"`
	Stay    []KnownHost `json:"stay"`
	// LeftOut lists the hosts that this node doesn't know, but other members do. They don't get the
	// new secret.
	LeftOut []KnownHost `json:"left_out,omitempty"`
}

// Repeated reports whether all the hosts had already been removed, in which case the secret doesn't
// change.
func (r *Removal) Repeated() bool {
	return !slices.ContainsFunc(r.Removed, func(h KnownHost) bool { return !h.RemovedBefore })
}

// KnownHost describes one of the hosts in a Removal.
type KnownHost struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Addr     string `json:"addr"` // ip:port
	Present  bool   `json:"present"`
	LastSeen Time   `json:"last_seen"`
	Token    bool   `json:"token,omitempty"`    // it authenticated with a worker token, so it gets only a new token
	Outdated bool   `json:"outdated,omitempty"` // its release is too old for this pool
	Updated  bool   `json:"updated,omitempty"`  // it has confirmed that it has the new secret

	RemovedBefore bool   `json:"removed_before,omitempty"` // an earlier removal has shut it out
	KnownTo       string `json:"known_to,omitempty"`       // in Removal.LeftOut: the name of a member that knows it
	Problem       string `json:"problem,omitempty"`        // why it has not confirmed, if it was asked
	FileProblem   string `json:"file_problem,omitempty"`   // why its secret file does not have the new secret
}

// StaleSecretFile describes a secret file that still contains the secret that `scagent remove`
// replaced.
type StaleSecretFile struct {
	Path  string `json:"path"`
	Cause string `json:"cause"`
}
