package cmdutil

import (
	"context"
	"slices"
	"sync"
)

// Background calls f in a goroutine. end cancels the context of f, and waits until f has returned.
func Background(ctx context.Context, f func(context.Context)) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { f(ctx) })
	return func() {
		cancel()
		wg.Wait()
	}
}

// InParallel calls f with 0 to n-1, in at most limit goroutines at once, and returns the errors that are not nil.
func InParallel(n, limit int, f func(i int) error) []error {
	errs, room := make([]error, n), make(chan struct{}, limit)
	var wg sync.WaitGroup
	for i := range n {
		room <- struct{}{}
		wg.Go(func() {
			errs[i] = f(i)
			<-room
		})
	}
	wg.Wait()
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}
