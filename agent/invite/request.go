package invite

import (
	"crypto/sha256"
	"fmt"
	"net/http"
)

// Request is what an invited host (the guest) sends to redeem a code.
type Request struct {
	Key      []byte // the invitation's key
	GuestKey string // known only to the guest; empty if it runs an older version
	ID       string // from an older guest, its node id, or its name if it has no agent
	Name     string // the guest's name
	Source   string // the guest's IP address
}

// ReadRequest reads a Request from the form in r. source is the IP address of the invited host.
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
		return "node " + r.ID + " at " + r.Source // the id alone isn't enough, since other hosts can learn it
	}
	return ""
}

func hashGuestKey(key string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(key))) }
