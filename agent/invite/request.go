package invite

import (
	"crypto/sha256"
	"fmt"
	"net/http"
)

// Request is what an invited host (the guest) sends to redeem a code.
type Request struct {
	Key      []byte // the invitation's key
	GuestKey string // known only to the guest
	Name     string // the guest's name
	Source   string // the guest's IP address
}

// ReadRequest reads a Request from the form in r. source is the IP address of the invited host.
func ReadRequest(r *http.Request, source string) Request {
	return Request{
		Key:      []byte(r.PostFormValue("key")),
		GuestKey: r.PostFormValue("guest_key"),
		Name:     r.PostFormValue("name"),
		Source:   source,
	}
}

// guest returns the text by which an invitation recognizes a guest that asks again. It is empty
// if the request has no guest key.
func (r *Request) guest() string {
	if r.GuestKey == "" {
		return ""
	}
	return "key " + hashGuestKey(r.GuestKey)
}

func hashGuestKey(key string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(key))) }
