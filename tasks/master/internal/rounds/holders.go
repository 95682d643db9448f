package rounds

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

// holderSilence is a period during which a worker didn't answer requests about its files.
type holderSilence struct{ from, to time.Time }

// holderCheck is a request that asks one worker whether it still has some files, together with the
// answer.
type holderCheck struct {
	files   []tasks.Content
	lost    map[string]bool
	gone    bool // the worker has been silent for too long
	awaited bool // the worker is silent, and may still come back
}

// findLost asks the workers about the makers' files, and returns the tasks whose files are lost. If
// a worker is silent but may still come back, silent is its name.
func (rm *Remaker) findLost(ctx context.Context, makers []maker) (lost []plannedTask, silent string) {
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
		g.Go(func() error { return rm.ask(ctx, holder, c) })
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

// ask asks holder which of c.files it still has, and stores the answer in c. It returns an error
// only if ctx has ended.
func (rm *Remaker) ask(ctx context.Context, holder string, c *holderCheck) error {
	if len(c.files) == 0 {
		return nil
	}

	asked := time.Now()
	missing, err := rm.host.Missing(ctx, c.files)
	if ctx.Err() != nil {
		return ctx.Err()
	}

	rm.mu.Lock()
	defer rm.mu.Unlock()

	if err == nil {
		delete(rm.silent, holder)
	} else if silence := rm.noteSilenceLocked(holder, asked); silence < holderPatience {
		c.awaited = true
	} else {
		c.gone = true
	}

	for _, hash := range missing {
		c.lost[hash] = true
	}
	return nil
}

// noteSilenceLocked records that holder didn't answer a request, and returns how long it had
// already been silent when it was asked.
func (rm *Remaker) noteSilenceLocked(holder string, asked time.Time) time.Duration {
	// A worker that was not asked for a while may have been back meanwhile.
	maps.DeleteFunc(rm.silent, func(_ string, s holderSilence) bool { return asked.Sub(s.to) > holderPatience })

	s, known := rm.silent[holder]
	if !known || rm.host.Offline() {
		s.from = asked
	}
	s.to = time.Now()
	rm.silent[holder] = s
	return asked.Sub(s.from)
}
