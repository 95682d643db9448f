// Package startup delays a component's background work until the whole agent has been constructed.
//
// A component restores its state in its constructor, with the same code that it runs later. That
// code starts goroutines and timers, which call other components that may not exist yet.
package startup

import (
	"sync"
	"time"
)

// Group is a sync.WaitGroup whose goroutines begin at Start. The zero value is ready.
type Group struct {
	wg sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	started bool
	delayed []func()
}

// Go calls f in a new goroutine, but not before Start.
func (g *Group) Go(f func()) {
	if delayed := g.delay(f); !delayed {
		g.wg.Go(f)
	}
}

// AfterFunc is time.AfterFunc, except that a timer which fires before Start calls f at Start.
func (g *Group) AfterFunc(d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() {
		if delayed := g.delay(f); !delayed {
			f()
		}
	})
}

// delay queues f to run at Start and returns true. If Start has already been called, it returns
// false.
func (g *Group) delay(f func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()

	if !g.started {
		g.delayed = append(g.delayed, f)
	}
	return !g.started
}

// Start begins the delayed work. It may be called again, but not after Wait.
func (g *Group) Start() {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.started = true
	for _, f := range g.delayed {
		g.wg.Go(f)
	}
	g.delayed = nil
}

// Wait waits for the goroutines that have begun.
func (g *Group) Wait() { g.wg.Wait() }
