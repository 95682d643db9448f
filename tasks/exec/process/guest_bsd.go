//go:build unix && !linux

package process

import (
	"context"
	"log/slog"
	"time"

	"golang.org/x/sys/unix"
)

const lowestNice = 19

// guest is set in Nets when programs should run at the lowest priority. On this system that means
// only a nice value, which startMain sets.
type guest struct{}

func (g *guest) needsSession() bool                         { return false }
func (g *guest) awaitTurn(context.Context, <-chan struct{}) {}
func (g *guest) lowerSession(int)                           {}
func (g *guest) close()                                     {}

// Yield gives all further programs the lowest priority. It must be called before the first Run.
func (n *Nets) Yield(*slog.Logger) { n.guest = &guest{} }

// SetContended does nothing: only linux divides the processor among sessions.
func (n *Nets) SetContended(bool) {}

// LowerNewSessions does nothing, because only Linux divides the processor among sessions.
func (n *Nets) LowerNewSessions() {}

// CPUTime returns the processor time of this process. That does not include the running tasks.
func (n *Nets) CPUTime() (used time.Duration, complete bool) { return usageOf(unix.RUSAGE_SELF), false }
