package api

import "time"

// JoinRequest is the body of POST /v1/join.
type JoinRequest struct {
	Addrs []string `json:"addrs,omitempty"`
	// Code is a long invitation or a short code. For a short code, Addrs lists the hosts to ask about
	// it, besides those that multicast finds. With a worker token, the agent restarts after its
	// running tasks, unless Now is set, which interrupts them.
	Code string `json:"code,omitempty"`
	Now  bool   `json:"now,omitempty"`
}

// Joined is the response to POST /v1/join. Its field Joined is the number of addresses that
// answered.
type Joined struct {
	Joined int    `json:"joined"`
	Pool   string `json:"pool,omitempty"` // the name of the inviting node, if a code was used
}

// InviteRequest is the body of POST /v1/invitations.
type InviteRequest struct {
	Seconds int  `json:"seconds"` // how long the invitation is valid
	Uses    int  `json:"uses"`    // how many hosts may use it
	Worker  bool `json:"worker"`  // the invited hosts may not submit tasks
}

// Invitation answers an InviteRequest.
type Invitation struct {
	Code string `json:"code"` // for scagent join
	// ShortCode, such as k7mq-2xvd-5rtw, can be used instead of Code. Invitations for workers, and those
	// for more than a day, have none.
	ShortCode string `json:"short_code,omitempty"`

	Until time.Time `json:"until"`
	ID    string    `json:"id"` // as in OpenInvitation
}
