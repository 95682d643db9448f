// Package giturl checks repository URLs for credentials. Masters and workers share the check.
package giturl

import (
	"errors"
	"net/url"
)

// ErrCredentials is the error for a URL that HasCredentials rejects. Its text is meant to follow a
// subject such as "the repository URL".
var ErrCredentials = errors.New("contains credentials, which anyone who can see the task could read; hint: use ssh with a key on the worker")

// HasCredentials reports whether s is a URL with a password or a token.
func HasCredentials(s string) bool {
	if s == "" { // the common case; avoid allocating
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
