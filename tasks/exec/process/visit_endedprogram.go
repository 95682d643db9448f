package process

import (
	"context"
	"fmt"
	"sync"

	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// HostAfter returns a Host that runs visits in the directory and mounts of a program that has
// already ended. Nothing else may use s or its Box afterwards.
func HostAfter(s *Spec) Host {
	place := &vacantPlace{spec: s}
	return place.run
}

// vacantPlace runs visits for a program that has ended, and keeps its Box mounted while any are
// running. The visits share the mounts, because two overlays must not have the same upper
// directory.
type vacantPlace struct {
	spec *Spec

	// mu guards the fields below. It is held while the Box is mounted or unmounted.
	mu      sync.Mutex
	visits  int
	unmount func()
}

func (p *vacantPlace) run(ctx context.Context, v *Visit) (Exit, error) {
	s := v.In(p.spec)
	if s.Box == nil {
		return Run(ctx, s)
	}

	box, err := p.acquire()
	if err != nil {
		return Exit{}, fmt.Errorf("mount the task's directory: %w", err)
	}
	defer p.release()

	s.Box = box
	return Run(ctx, s)
}

// acquire returns the Box for a new visit, and mounts it if no other visit is running.
func (p *vacantPlace) acquire() (*sandbox.Box, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	s := p.spec
	if p.visits == 0 {
		unmount, err := s.Box.Hold(s.User.InBox(), lastValue(s.Env, "HOME"))
		if err != nil {
			return nil, err
		}
		p.unmount = unmount
	}

	p.visits++
	return s.Box.Joined(), nil
}

func (p *vacantPlace) release() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.visits--
	if p.visits == 0 {
		p.unmount()
	}
}
