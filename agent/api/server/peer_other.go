//go:build !linux

package server

import (
	"errors"
	"net/http"
)

// peerUser is not available on this system.
func peerUser(*http.Request) (int, error) {
	return 0, errors.New("this system does not report the user of a connection")
}
