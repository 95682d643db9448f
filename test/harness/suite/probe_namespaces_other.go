//go:build !linux

package suite

import "errors"

var errNeedsLinux = errors.New("that needs Linux")

func probeMounts() error   { return errNeedsLinux }
func probeNetworks() error { return errNeedsLinux }
