//go:build !unix

package suite

import "errors"

var errNeedsUnix = errors.New("that needs Unix")

func probeOwners() error     { return errNeedsUnix }
func probeOtherUsers() error { return errNeedsUnix }
