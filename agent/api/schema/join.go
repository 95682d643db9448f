package schema

import "time"

// JoinRequest is the body of POST /v1/join.
type JoinRequest struct {
	Addrs []string `json:"addrs,omitempty"`
	// Code is that of an Invitation, in place of Addrs. Now interrupts running tasks, for which the agent
	// otherwise waits.
	Code string `json:"code,omitempty"`
	Now  bool   `json:"now,omitempty"`
}

// Joined answers a join with the number of addresses that answered.
type Joined struct {
	Joined int    `json:"joined"`
	Pool   string `json:"pool,omitempty"` // with a code: the name of the inviting node
}

// InviteRequest is the body of POST /v1/invitations.
type InviteRequest struct {
	Seconds int  `json:"seconds"` // how long the invitation is valid
	Uses    int  `json:"uses"`    // for how many hosts
	Worker  bool `json:"worker"`  // they may not submit tasks
}

// Invitation answers an InviteRequest.
type Invitation struct {
	Code  string    `json:"code"` // for scagent join
	Until time.Time `json:"until"`
	ID    string    `json:"id"` // as in OpenInvitation
}
