package life

import (
	"time"

	"github.com/scagent/scagent/membership/backoff"
)

const (
	// MaxBackoff is the longest delay that Backoff returns.
	MaxBackoff = 30 * time.Second
	// maxRetryBackoff caps the growing delay between retries. If Options.RetryWait is longer, that
	// is the cap instead.
	maxRetryBackoff = 5 * time.Minute
)

// Delay is a wait of Fixed plus a random duration below Jitter. The zero Delay means no wait.
type Delay struct{ Fixed, Jitter time.Duration }

// Backoff returns the delay for a task that has already had n setbacks of the same kind. There is
// no delay at first, then a random one of up to 100 ms, 200 ms, and so on ("full jitter": M.
// Brooker, "Exponential Backoff and Jitter", 2015).
func Backoff(n int) Delay {
	if n == 0 {
		return Delay{}
	}

	pauses := backoff.Pauses{First: 100 * time.Millisecond, Max: MaxBackoff}
	return Delay{Jitter: pauses.Nth(n)}
}

// RetryDelay returns the delay before retry number n, counting from 1. first is the initial delay,
// Options.RetryWait.
func RetryDelay(first time.Duration, n int) Delay {
	pauses := backoff.Pauses{First: first, Max: max(first, maxRetryBackoff)}
	rest := pauses.Nth(n)
	return Delay{Fixed: rest, Jitter: rest/4 + 1}
}
