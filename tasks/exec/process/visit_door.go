package process

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
)

// The errors of Door.Enter.
var (
	// ErrShut means that nothing was started, and that the visit may be tried again.
	ErrShut = errors.New("the task isn't running a program right now")
	// ErrHostEnded means that the command was killed because the door was shut.
	ErrHostEnded = errors.New("the task's program has ended, so the command was killed")
)

// shutWait is how long to wait for the door to shut after a visit has died of SIGKILL. The kernel
// may have killed the visit together with the program that it was visiting.
const shutWait = 250 * time.Millisecond

// Host runs a visit beside a particular program. Its results are the same as Run's.
type Host func(context.Context, *Visit) (Exit, error)

// Door lets scagent exec run commands (visits) beside a task's program. While the Door is open,
// Enter passes each visit to the Host given to Open. The zero value is shut. It is safe for
// concurrent use.
type Door struct {
	mu   sync.Mutex
	open *opening // nil: shut
}

// opening is the state of a Door between one call of Open and the matching shut.
type opening struct {
	host   Host
	ended  chan struct{} // closed when the door is shut; nil until the first visit; guarded by Door.mu
	visits sync.WaitGroup
}

type doorKey struct{}

// WithDoor returns a context that carries d, so that the runner of an attempt can get it with
// DoorOf.
func WithDoor(ctx context.Context, d *Door) context.Context {
	return context.WithValue(ctx, doorKey{}, d)
}

// DoorOf returns the Door that WithDoor stored in ctx, or nil. A runner should open it only for the
// task's own programs, and not for a setup or a clone, which other tasks share.
func DoorOf(ctx context.Context) *Door {
	d, _ := ctx.Value(doorKey{}).(*Door)
	return d
}

// Open opens the door, so that Enter passes visits to host. The caller must call shut once. That
// kills the visits and waits for their processes, but not for their readers and writers. Open does
// nothing on a nil Door.
func (d *Door) Open(host Host) (shut func()) {
	if d == nil {
		return func() {}
	}

	o := &opening{host: host}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.open = o
	return func() { d.shut(o) }
}

func (d *Door) shut(o *opening) {
	d.mu.Lock()
	if d.open == o {
		d.open = nil
	}
	if o.ended != nil {
		close(o.ended)
	}
	d.mu.Unlock()

	o.visits.Wait()
}

// admit registers a new visit with the current opening, and returns the opening. It returns nil if
// the door is shut.
func (d *Door) admit() *opening {
	d.mu.Lock()
	defer d.mu.Unlock()

	o := d.open
	if o == nil {
		return nil
	}

	if o.ended == nil {
		o.ended = make(chan struct{})
	}
	o.visits.Add(1)
	return o
}

// Enter runs a visit, and returns when its processes have ended and its output is written. The end of ctx stops it as in Run.
func (d *Door) Enter(ctx context.Context, v *Visit) (Exit, error) {
	o := d.admit()
	if o == nil {
		return Exit{}, ErrShut
	}

	own := *v
	finishStreams := own.detachStreams(o.ended)
	ex, err := o.run(ctx, &own)

	o.visits.Done()
	finishStreams()
	return ex, err
}

// run passes v to the host, and kills the visit if the door is shut meanwhile. It replaces v.Kill.
func (o *opening) run(ctx context.Context, v *Visit) (Exit, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	returned := make(chan struct{})
	defer close(returned)

	callersKill := v.Kill
	kill := make(chan struct{})
	v.Kill = kill
	go func() {
		select {
		case <-o.ended:
		case <-callersKill:
		case <-returned:
		}
		close(kill)
		cancel(&tasks.StopError{Reason: tasks.StopKill})
	}()

	ex, err := o.host(ctx, v)
	if ended := o.hasKilled(&ex); ended {
		return ex, ErrHostEnded
	}
	return ex, err
}

// hasKilled reports whether the visit ended because the door was shut. After an unexplained
// SIGKILL, it waits up to shutWait to find out.
func (o *opening) hasKilled(ex *Exit) bool {
	if ex.Stopped != 0 {
		return isClosed(o.ended)
	}
	if ex.Signal != "SIGKILL" {
		return false
	}

	select {
	case <-o.ended:
		return true
	case <-time.After(shutWait):
		return false
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
