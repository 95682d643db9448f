package master

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/tasks"
)

const (
	// holderPatience is how long a worker may be silent before its temporary files count as lost.
	holderPatience = 30 * time.Second
	// maxAskedHolders is how many workers one check asks at once.
	maxAskedHolders = 32
)

// silentHolders decides whether temporary files are lost. All jobs share what it knows of a worker, so the steps of a
// pipeline do not wait for that worker in turn.
type silentHolders struct {
	m *Master // constant

	byID map[string]holderSilence // guarded by Master.mu
}

// holderSilence is the time in which a worker has answered no question about its files.
type holderSilence struct{ from, to time.Time }

// holderCheck is a question to one worker, with its answer.
type holderCheck struct {
	files   []tasks.Content
	lost    map[string]bool
	gone    bool // the worker has been silent for too long
	awaited bool // the worker is silent, and may still come back
}

// findLost returns the makers whose files are lost, and the name of a worker that is silent and may still come back.
func (h *silentHolders) findLost(ctx context.Context, makers []maker) (lost []plannedTask, silent string) {
	checks := map[string]*holderCheck{}
	for _, t := range makers {
		if checks[t.holder] == nil {
			checks[t.holder] = &holderCheck{lost: map[string]bool{}}
		}
		checks[t.holder].files = append(checks[t.holder].files, t.files...)
	}

	var g errgroup.Group
	g.SetLimit(maxAskedHolders)
	for holder, c := range checks {
		g.Go(func() error { return h.ask(ctx, holder, c) })
	}
	g.Wait() // the caller checks ctx

	for _, t := range makers {
		c := checks[t.holder]
		if c.awaited {
			silent = t.holderName
		}
		if slices.ContainsFunc(t.files, func(f tasks.Content) bool { return c.gone || c.lost[f.Blob] }) {
			lost = append(lost, t.plannedTask)
		}
	}
	return lost, silent
}

// ask sets the answer of a check. The error is that of ctx.
func (h *silentHolders) ask(ctx context.Context, holder string, c *holderCheck) error {
	if len(c.files) == 0 || h.m.cfg.TempFiles == nil {
		return nil
	}

	asked := time.Now()
	missing, err := h.m.cfg.TempFiles.Missing(ctx, c.files)
	if ctx.Err() != nil {
		return ctx.Err()
	}

	h.m.mu.Lock()
	defer h.m.mu.Unlock()

	if err == nil {
		delete(h.byID, holder)
	} else if silence := h.noteSilenceLocked(holder, asked); silence < holderPatience {
		c.awaited = true
	} else {
		c.gone = true
	}

	for _, hash := range missing {
		c.lost[hash] = true
	}
	return nil
}

// noteSilenceLocked records a question without an answer, and returns how long the worker had been silent before it.
func (h *silentHolders) noteSilenceLocked(holder string, asked time.Time) time.Duration {
	// A worker that was not asked for a while may have been back meanwhile.
	maps.DeleteFunc(h.byID, func(_ string, s holderSilence) bool { return asked.Sub(s.to) > holderPatience })

	s, known := h.byID[holder]
	if !known || h.m.cfg.Offline() {
		s.from = asked
	}
	s.to = time.Now()
	h.byID[holder] = s
	return asked.Sub(s.from)
}
