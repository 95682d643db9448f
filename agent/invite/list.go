// Package invite lets hosts join a secured pool by a code that a user copies. Scagent invite makes an
// invitation on one node. The other host proves to that node that it has the key of the code, and gets the
// secret of the pool.
package invite

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	maxWrong = 10             // wrong keys of one source in a minute
	keepFor  = 24 * time.Hour // time after which an expired invitation is forgotten
)

// Invitation is stored without its key.
type Invitation struct {
	Hash   [sha256.Size]byte `json:"hash"` // of the key
	Until  time.Time         `json:"until"`
	Uses   int               `json:"uses"`
	Guests []string          `json:"guests"` // their ids
	Worker bool              `json:"worker"` // they get a worker token
}

// List has the invitations of a node. The caller serializes calls, and stores the List when Add or Admit
// has succeeded.
type List struct {
	Invitations []Invitation `json:"invitations,omitempty"`

	wrong  map[string]int // wrong keys of each source in the current minute
	minute time.Time
}

// Any reports whether a host may still come with an invitation, even with one that has expired.
func (l *List) Any() bool {
	return slices.ContainsFunc(l.Invitations, func(i Invitation) bool { return time.Since(i.Until) <= keepFor })
}

// Add makes an invitation, and returns its key.
func (l *List) Add(i Invitation) (key [keyBytes]byte) {
	rand.Read(key[:])
	i.Hash = sha256.Sum256(key[:])
	l.Invitations = slices.DeleteFunc(l.Invitations, func(i Invitation) bool { return time.Since(i.Until) > keepFor })
	l.Invitations = append(l.Invitations, i)
	return key
}

// Admit uses an invitation for a guest that comes from source. A guest that was admitted may ask again.
func (l *List) Admit(guest string, key []byte, source string) (worker bool, err error) {
	if time.Since(l.minute) >= time.Minute {
		l.minute, l.wrong = time.Now(), map[string]int{}
	}
	if l.wrong[source] >= maxWrong {
		return false, errors.New("too many wrong invitations came from this address; try again in a minute")
	}
	hash := sha256.Sum256(key)
	n := slices.IndexFunc(l.Invitations, func(i Invitation) bool { return i.Hash == hash })
	if n < 0 {
		l.wrong[source]++
		return false, errors.New("the invitation is not known here, or was made more than a day ago; invite again: scagent invite")
	}
	i := &l.Invitations[n]
	switch {
	case time.Now().After(i.Until):
		return false, fmt.Errorf("the invitation has expired at %s; invite again: scagent invite", i.Until.Format(time.DateTime))
	case slices.Contains(i.Guests, guest):
	case len(i.Guests) >= i.Uses:
		return false, errors.New("another host has used the invitation; invite again: scagent invite, with -uses N for several hosts")
	default:
		i.Guests = append(i.Guests, guest)
	}
	return i.Worker, nil
}
