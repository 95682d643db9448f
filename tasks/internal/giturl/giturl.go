// Package giturl has the check of a repository's URL that masters and workers share.
package giturl

import (
	"errors"
	"net/url"
)

// ErrCredentials continues a sentence about a URL for which HasCredentials is true.
var ErrCredentials = errors.New("contains credentials, which anyone who can see the task could read; hint: use ssh with a key on the worker")

// HasCredentials reports whether s is a URL with a password or a token.
func HasCredentials(s string) bool {
	if s == "" { // as for most tasks, which then allocate nothing
		return false
	}

	u, err := url.Parse(s)
	if err != nil || u.User == nil {
		return false
	}

	// Only ssh needs a user name. In other URLs, the user name is often a token.
	_, hasPassword := u.User.Password()
	return hasPassword || u.Scheme != "ssh"
}
