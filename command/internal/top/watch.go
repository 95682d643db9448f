package top

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Config configures Watch.
type Config struct {
	Screen tcell.Screen // from Open
	// Connect finds the agent. It is called again when the agent does not answer.
	Connect func() (*client.Client, error)
	// Explain says what a task is waiting for, or how it failed.
	Explain func(*api.TaskStatus) string
	Signals <-chan os.Signal // any signal ends the view
}

const (
	// frameEvery is how often the screen is drawn while it shows the output of a task.
	frameEvery = 100 * time.Millisecond
	// requestTimeout bounds a request, so that an agent that hangs is noticed.
	requestTimeout = 10 * time.Second
)

// ErrTerminalGone is returned by Watch when the terminal was closed.
var ErrTerminalGone = errors.New("the terminal was closed")

// watcher connects a model to the agent. Its fields belong to the goroutine of Watch.
type watcher struct {
	cfg    Config
	model  *model
	client *client.Client // nil while not connected
	tried  time.Time      // time of the last call of Connect

	wg         sync.WaitGroup
	results    chan func() // callbacks from other goroutines, which the loop runs
	asking     bool        // a request is under way
	keepersDue time.Time   // when to ask for the keepers next
	hereDue    time.Time   // when to ask for this host's tasks next
	usageDue   time.Time   // when to ask for the selected job's usage next
	followed   *output     // the output view whose task is being followed
	unfollow   context.CancelFunc
}

// Watch shows the pool until the user quits, a signal arrives or ctx ends. It closes the
// screen before it returns, also if it panics.
func Watch(ctx context.Context, cfg Config) error {
	ctx, cancel := context.WithCancel(ctx)
	w := &watcher{cfg: cfg, model: newModel(cfg.Explain), results: make(chan func()), unfollow: func() {}}
	defer func() {
		cfg.Screen.Fini() // restore the terminal first, as requests may take a moment to end
		cancel()
		w.wg.Wait()
		if w.client != nil {
			w.client.Close()
		}
	}()
	return w.loop(ctx)
}

func (w *watcher) loop(ctx context.Context) error {
	tick := time.Tick(time.Second)
	for {
		w.startRequests(ctx)
		w.model.draw(w.cfg.Screen, time.Now())
		w.cfg.Screen.Show() // the terminal receives only the changes

		var frame <-chan time.Time
		if w.model.output != nil {
			frame = time.After(frameEvery)
		}

		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-w.cfg.Signals:
			return nil
		case e, ok := <-w.cfg.Screen.EventQ():
			if _, failed := e.(*tcell.EventError); failed || !ok {
				return ErrTerminalGone
			}
			if e, isKey := e.(*tcell.EventKey); isKey {
				if k := keyOf(e); k != "" {
					w.model.handleKey(k, time.Now())
				}
			}
			if w.model.quit {
				return nil
			}
		case f := <-w.results:
			f()
		case <-tick:
		case <-frame:
		}
	}
}

// startRequests starts the requests that the model needs.
func (w *watcher) startRequests(ctx context.Context) {
	if w.client == nil && time.Since(w.tried) >= askEvery {
		w.tried = time.Now()
		c, err := w.cfg.Connect()
		if err != nil {
			w.model.noAnswer(err, time.Now())
		}
		w.client = c
	}

	c := w.client
	if c == nil {
		w.model.here = nil
		return
	}

	if req := w.model.nextRequest(time.Now()); !w.asking && !req.empty() {
		w.asking = true
		w.start(ctx, func() func() {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			a := fetch(ctx, c, req)
			return func() {
				w.asking = false
				w.model.storeAnswer(a, time.Now())
				if a.err != nil {
					c.Close()
					w.client = nil // the agent may come back at another address
				}
			}
		})
	}

	if w.model.kept && time.Now().After(w.keepersDue) { // a separate request, because a silent keeper delays it
		w.keepersDue = time.Now().Add(requestTimeout)
		w.start(ctx, func() func() {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			k, _ := c.Keepers(ctx) // the other requests show that the agent does not answer
			return func() {
				w.model.keepers = k
				w.keepersDue = time.Now().Add(askEvery)
			}
		})
	}

	w.requestHere(ctx, c)
	w.requestUsage(ctx, c)
	w.requestPoolJobs(ctx, c)

	for _, k := range w.model.wishes {
		w.start(ctx, func() func() {
			notice := k.fulfil(ctx, c)
			return func() { w.model.fulfilled(notice, time.Now()) }
		})
	}
	w.model.wishes = nil

	o := w.model.output
	if o == w.followed {
		return
	}
	w.unfollow()
	w.followed = o
	if o != nil {
		id := o.task.ID // read here, because draw replaces o.task
		var followCtx context.Context
		followCtx, w.unfollow = context.WithCancel(ctx)
		w.start(ctx, func() func() {
			follow(followCtx, w.cfg.Connect, id, o.tail)
			return func() {}
		})
	}
}

// fulfil asks the agent to carry out the cancellation, retry or change, and returns a message about
// the outcome.
func (k wish) fulfil(ctx context.Context, c *client.Client) string {
	if k.change != nil {
		return k.sendChange(ctx, c)
	}
	if k.again {
		s, err := c.Retry(ctx, k.id, api.RetryRequest{})
		if err != nil {
			return fmt.Sprintf("can't retry %s: %v", k.what, err)
		}
		if o, err := c.Run(ctx, s.Run); err == nil && !o.RetryOf.IsZero() { // a retry has no row of its own
			return "retrying " + k.what
		}
		return "retrying " + k.what + " as job " + s.ShownID().Short()
	}

	stopped, err := c.Cancel(ctx, k.id, tasks.StopCancel)
	switch {
	case err != nil:
		return fmt.Sprintf("can't cancel %s: %v", k.what, err)
	case stopped == 0:
		return "nothing to cancel: " + k.what + " had already finished"
	}
	return fmt.Sprintf("%s: cancelled %d %s", k.what, stopped, phrase.Plural(stopped, "task", "tasks"))
}

// start runs f in a goroutine, and then has the main loop call the function that f returns. If f
// panics, the panic is raised in the main loop instead, so that Watch restores the terminal first.
func (w *watcher) start(ctx context.Context, f func() func()) {
	w.wg.Go(func() {
		var result func()
		defer func() {
			if p := recover(); p != nil {
				text := fmt.Sprintf("%v\n%s", p, debug.Stack())
				result = func() { panic(text) }
			}
			wake.Put(ctx, w.results, result)
		}()
		result = f()
	})
}
