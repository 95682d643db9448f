package life

import (
	"time"

	"github.com/scagent/scagent/tasks/backoff"
)

const (
	// MaxBackoff bounds Backoff.
	MaxBackoff = 30 * time.Second
	// maxRetryBackoff bounds the delays that begin with Options.RetryWait, unless this is longer.
	maxRetryBackoff = 5 * time.Minute
)

// Delay is a fixed time, plus a random one below Jitter. The zero Delay means at once.
type Delay struct{ Fixed, Jitter time.Duration }

// Backoff returns the delay of a task that has had n such setbacks before: none at first, then up to 100 ms, 200 ms, and so
// on ("full jitter": M. Brooker, "Exponential Backoff and Jitter", 2015).
func Backoff(n int) Delay {
	if n == 0 {
		return Delay{}
	}

	pauses := backoff.Pauses{First: 100 * time.Millisecond, Max: MaxBackoff}
	return Delay{Jitter: pauses.Nth(n)}
}

// RetryDelay returns the delay before retry n, from 1. first is Options.RetryWait.
func RetryDelay(first time.Duration, n int) Delay {
	pauses := backoff.Pauses{First: first, Max: max(first, maxRetryBackoff)}
	rest := pauses.Nth(n)
	return Delay{Fixed: rest, Jitter: rest/4 + 1}
}
