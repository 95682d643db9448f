//go:build unix

package process

import (
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// continuedAt is when the last SIGCONT was received. It is global because signals go to the whole
// process.
var continuedAt atomic.Pointer[time.Time]

// WatchContinue records each SIGCONT for LastContinued, until stop is called.
func WatchContinue() (stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGCONT)

	var wg sync.WaitGroup
	wg.Go(func() {
		for range signals {
			now := time.Now()
			continuedAt.Store(&now)
		}
	})

	return func() {
		signal.Stop(signals)
		close(signals)
		wg.Wait()
	}
}

// LastContinued returns when this process last received SIGCONT during WatchContinue, or the zero time.
func LastContinued() time.Time {
	if at := continuedAt.Load(); at != nil {
		return *at
	}
	return time.Time{}
}
