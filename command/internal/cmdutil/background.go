package cmdutil

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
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
	var group errgroup.Group
	group.SetLimit(limit)

	errs := make([]error, n)
	for i := range n {
		group.Go(func() error {
			errs[i] = f(i)
			return nil // the group would keep only the first error
		})
	}
	group.Wait()

	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}
