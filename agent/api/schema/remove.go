package schema

import "slices"

// CodeCannotRemove is the code of the errors of POST /v1/remove.
const CodeCannotRemove = "cannot_remove"

// RemoveRequest is the body of POST /v1/remove, whose answer is a Removal.
type RemoveRequest struct {
	Hosts  []string `json:"hosts"`             // names or ids of the members to shut out
	DryRun bool     `json:"dry_run,omitempty"` // change nothing
	// Stay has the ids of Removal.Stay of a dry run. Members that have joined since then do not get the new secret.
	// Default: all known members get it, except Hosts.
	Stay []string `json:"stay,omitempty"`
}

// Removal describes which hosts are shut out, and which get the new secret.
type Removal struct {
	Removed []KnownHost `json:"removed"`
	Stay    []KnownHost `json:"stay"`
	// LeftOut has the hosts that only other members know. They do not get the new secret.
	LeftOut []KnownHost `json:"left_out,omitempty"`
}

// Repeated reports whether all hosts were removed before, so that the secret stays as it is.
func (r *Removal) Repeated() bool {
	return !slices.ContainsFunc(r.Removed, func(h KnownHost) bool { return !h.RemovedBefore })
}

// KnownHost is a host of a Removal.
type KnownHost struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Addr     string `json:"addr"` // ip:port
	Present  bool   `json:"present"`
	LastSeen Time   `json:"last_seen"`
	Token    bool   `json:"token,omitempty"`    // it has proved a worker token, and gets only a token
	Outdated bool   `json:"outdated,omitempty"` // its version cannot receive the new secret
	Updated  bool   `json:"updated,omitempty"`  // it has confirmed that it has the new secret

	RemovedBefore bool   `json:"removed_before,omitempty"` // an earlier removal has shut it out
	KnownTo       string `json:"known_to,omitempty"`       // in Removal.LeftOut: the name of a member that knows it
	Problem       string `json:"problem,omitempty"`        // why it has not confirmed, if it was asked
	FileProblem   string `json:"file_problem,omitempty"`   // why its secret file does not have the new secret
}

// StaleSecretFile is a secret file that still has the secret from before a removal.
type StaleSecretFile struct {
	Path  string `json:"path"`
	Cause string `json:"cause"`
}
