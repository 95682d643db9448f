package cmdutil

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// Interruptible returns a context that a signal cancels, with ErrInterrupted as its cause. The
// caller must call stop.
func (e *Env) Interruptible(parent context.Context) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	ignore := e.onSignal(func(os.Signal) { cancel(ErrInterrupted) })
	return ctx, func() {
		ignore()
		cancel(nil)
	}
}

// onSignal calls f with each signal that asks to stop, until end is called.
func (e *Env) onSignal(f func(os.Signal)) (end func()) {
	signals, stop := e.Signals(false)
	endCalls := OnEach(signals, f)
	return func() {
		stop()
		endCalls()
	}
}

// OnEach calls f with each signal, until end is called.
func OnEach(signals <-chan os.Signal, f func(os.Signal)) (end func()) {
	return Background(context.Background(), func(ctx context.Context) {
		for {
			select {
			case s := <-signals:
				f(s)
			case <-ctx.Done():
				return
			}
		}
	})
}

// signals implements Env.Signals for this process. If the process was started with SIGHUP ignored,
// as by nohup, SIGHUP stays ignored unless reload is set.
func signals(reload bool) (<-chan os.Signal, func()) {
	c := make(chan os.Signal, 4)
	signal.Notify(c, os.Interrupt, syscall.SIGTERM)
	if reload || !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(c, syscall.SIGHUP)
	}
	return c, func() { signal.Stop(c) }
}
