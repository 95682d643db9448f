package membership

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/wake"
)

const (
	maxSeedDelay = 10 * time.Second // longest delay before the first attempt at a seed in a long list
	// seedRecheckInterval is the time between tries of a seed that has answered.
	seedRecheckInterval = time.Minute
)

// seedPauses is the backoff between attempts at a seed that doesn't answer.
var seedPauses = backoff.Pauses{First: time.Second, Max: 30 * time.Second}

// SetSeeds is for scagent's own use. It replaces Config.Seeds, and tries the new seeds at once. It
// returns an error if an address is invalid, or [ErrNotRunning] if the Pool isn't running.
func (p *Pool) SetSeeds(addrs []string) error {
	seeds, err := parseSeeds(addrs)
	if err != nil {
		return fmt.Errorf("membership: %w", err)
	}
	if !p.running() {
		return fmt.Errorf("membership: seeds: %w", ErrNotRunning)
	}

	p.seeds.Store(&seeds)
	p.trySeeds.Send()
	return nil
}

// seedLoop joins the seeds. It begins again when they change, and when no other member is alive any more.
func (p *Pool) seedLoop() {
	for p.ctx.Err() == nil {
		p.seedTries.reset()
		round, cancel := context.WithCancel(p.ctx)
		var wg sync.WaitGroup
		seeds := slices.Clone(*p.seeds.Load())
		shuffle(seeds)
		for i, sd := range seeds {
			// Stagger the seeds, because the first answers usually list the other seeds as members.
			delay := min(time.Duration(i/joinBatch)*joinStagger, maxSeedDelay)
			wg.Go(func() { p.followSeed(round, sd, delay) })
		}

		wake.Wait(p.ctx, p.trySeeds)
		cancel()
		wg.Wait()
	}
}

// followSeed tries a seed until it answers, with exponential backoff. Then it tries the seed again from time
// to time, because another host may have replaced it, or its name may resolve to hosts in separate pools.
// The first try follows a delay.
func (p *Pool) followSeed(ctx context.Context, sd seed, delay time.Duration) {
	wake.Wait(ctx, time.After(delay))

	var pause time.Duration
	answered := false
	isFirst := true
	for ctx.Err() == nil {
		before := p.numAlive()
		found, err := p.trySeed(ctx, sd)
		if refusal := refusalOf(err, []string{sd.text}); refusal != nil {
			err = refusal
		}
		if found && (!answered || p.numAlive() > before) {
			p.log.Info("membership: joined", quoted("seed", sd.text), "members", p.numAlive()+1)
		}
		if isFirst || found && !answered {
			p.noteSeedTry(isFirst, found)
			isFirst = false
		}

		if found {
			answered = true
			p.seedTries.succeed()
		} else if ctx.Err() == nil {
			p.seedTries.record(sd.text, err)
		}

		wait := backoff.Jitter(seedRecheckInterval)
		if !answered || p.numAlive() == 0 { // also if this node has rejected the members at the seed
			pause = seedPauses.Next(pause)
			wait = backoff.Jitter(pause)
		}

		if !answered && err != nil && ctx.Err() == nil {
			p.logSeedFailure(sd, err, wait)
		}
		wake.Wait(ctx, time.After(wait))
	}
}

// noteSeedTry updates the Pool's Search when an attempt at a seed has finished.
func (p *Pool) noteSeedTry(isFirst, answered bool) {
	p.noteSearch(func(s *Search) {
		s.SeedAnswered = s.SeedAnswered || answered
		if isFirst { // stops at 0, because seedLoop makes first attempts again when it starts over
			s.UntriedSeeds = max(0, s.UntriedSeeds-1)
		}
	})
}

func (p *Pool) logSeedFailure(sd seed, err error, wait time.Duration) {
	// This is usual for a host that is about to be paired. Only the agent knows whether to warn.
	if errors.Is(err, ErrOtherSecret) {
		p.log.Debug("membership: the seed has another secret", quoted("seed", sd.text))
		return
	}

	if rejected, ok := errors.AsType[*NotAllowedError](err); ok {
		p.log.Warn("membership: can't join: "+rejected.Error(), quoted("seed", sd.text))
		return
	}

	p.log.Warn("membership: can't join, will try again",
		quoted("seed", sd.text), "in", wait.Round(time.Millisecond), quoted("error", err.Error()))
}

// trySeed joins through a seed's addresses, and skips any that belong to a present member. It
// returns true if one of them answered, or if it skipped one.
func (p *Pool) trySeed(ctx context.Context, sd seed) (answered bool, err error) {
	addrs, err := p.config.resolve(ctx, sd)
	if own := p.ownEndpoints(); slices.ContainsFunc(addrs, func(a netip.AddrPort) bool { return slices.Contains(own, a) }) {
		p.noteSearch(func(s *Search) { s.SeedIsSelf = true })
	}

	present := p.presentAddrs()

	others := slices.DeleteFunc(slices.Clone(addrs), func(a netip.AddrPort) bool { return present[a] })
	shuffle(others)
	n, joinErr := p.joinGradually(ctx, others[:min(len(others), maxSeedAddrs)])
	return n > 0 || len(others) < len(addrs), errors.Join(err, joinErr)
}

// presentAddrs returns the endpoints of all other present members.
func (p *Pool) presentAddrs() map[netip.AddrPort]bool {
	addrs := make(map[netip.AddrPort]bool)
	for _, m := range p.Others() {
		for _, e := range m.Endpoints {
			addrs[e] = true
		}
	}
	return addrs
}
