package invite

import (
	"crypto/sha256"
	"fmt"
	"net/http"
)

// Request is what a guest sends to redeem a code.
type Request struct {
	Key      []byte // of the invitation
	GuestKey string // known only to the guest; empty for older guests
	ID       string // of an older guest: its node id or, without an agent, its name
	Name     string // of the guest
	Source   string // its IP address
}

// ReadRequest reads the form of a guest at the address source.
func ReadRequest(r *http.Request, source string) Request {
	return Request{
		Key:      []byte(r.PostFormValue("key")),
		GuestKey: r.PostFormValue("guest_key"),
		ID:       r.PostFormValue("id"),
		Name:     r.PostFormValue("name"),
		Source:   source,
	}
}

// guest returns the text by which an invitation recognizes a guest that asks again. It is empty if the request
// has only a host name, which several hosts may have.
func (r *Request) guest() string {
	switch {
	case r.GuestKey != "":
		return "key " + hashGuestKey(r.GuestKey)
	case len(r.ID) == nodeChars && r.ID != r.Name:
		return "node " + r.ID + " at " + r.Source // other hosts can learn a node id
	}
	return ""
}

func hashGuestKey(key string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(key))) }
