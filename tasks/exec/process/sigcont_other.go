//go:build !unix

package process

import "time"

// WatchContinue does nothing, because this system has no SIGCONT.
func WatchContinue() (stop func()) { return func() {} }

// LastContinued returns the zero time.
func LastContinued() time.Time { return time.Time{} }
