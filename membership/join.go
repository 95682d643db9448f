package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/membership/wake"
)

// maxJoins is the number of concurrent push/pulls in one call of join.
const maxJoins = 8

// Join is for scagent's own use; programs call Agent.Join. It contacts the given addresses, which
// have the forms listed at Config.Seeds, and returns how many addresses answered. It returns
// an error if none answered, or [ErrNotRunning] if the Pool isn't running. Joining a node of
// another pool with the same cluster name merges the two pools.
func (p *Pool) Join(ctx context.Context, addrs ...string) (int, error) {
	if !p.running() {
		return 0, fmt.Errorf("can't join: %w", ErrNotRunning)
	}

	seeds, err := parseSeeds(addrs)
	if err != nil {
		return 0, fmt.Errorf("can't join: %w", err)
	}

	var targets []netip.AddrPort
	var errs error
	for _, sd := range seeds {
		found, err := p.config.resolve(ctx, sd)
		errs = errors.Join(errs, err)
		targets = append(targets, found...)
	}

	n, err := p.join(ctx, targets)
	if n > 0 {
		return n, nil
	}
	if refusal := refusalOf(err, addrs); refusal != nil {
		return 0, fmt.Errorf("can't join %s: %w", addrs[0], refusal)
	}
	return 0, fmt.Errorf("can't join: %w", cmp.Or(errors.Join(errs, err), errors.New("found no other host's address")))
}

// join contacts addresses concurrently and returns how many answered before ctx ended. It skips this
// node's own addresses.
func (p *Pool) join(ctx context.Context, targets []netip.AddrPort) (int, error) {
	answers := make(chan error, len(targets))
	slots := make(chan struct{}, maxJoins)
	started := 0
	own := p.ownEndpoints()
	var errs error

	for _, t := range targets {
		if slices.Contains(own, t) {
			continue
		}

		if !wake.Put(ctx, slots, struct{}{}) {
			return 0, ctx.Err()
		}
		started++
		ok := p.spawn(func() {
			answers <- p.pushPull(unknownName, t)
			<-slots
		})
		if !ok {
			return 0, ErrNotRunning
		}
	}

	// Collect the answers.
	n := 0
	for range started {
		select {
		case err := <-answers:
			if err == nil {
				n++
			}
			errs = errors.Join(errs, err)
		case <-ctx.Done():
			if n == 0 {
				errs = errors.Join(errs, ctx.Err())
			}
			return n, errs
		}
	}
	return n, errs
}

// joinGradually begins with joinBatch addresses, and continues with the next ones after joinStagger.
const (
	joinBatch   = 3
	joinStagger = 300 * time.Millisecond
)

// joinGradually joins addresses that probably all belong to one pool. It contacts a few at a time,
// and skips the addresses of members that it has learnt about from earlier answers.
func (p *Pool) joinGradually(ctx context.Context, targets []netip.AddrPort) (answered int, errs error) {
	type result struct {
		answered int
		err      error
	}
	results := make(chan result, len(targets))
	batches := 0

	targets = slices.Clone(targets)
	for len(targets) > 0 {
		batch := targets[:min(len(targets), joinBatch)]
		targets = targets[len(batch):]
		batches++
		go func() {
			n, err := p.join(ctx, batch)
			results <- result{n, err}
		}()

		if len(targets) == 0 || !wake.Wait(ctx, time.After(joinStagger)) {
			break
		}
		present := p.presentAddrs()
		targets = slices.DeleteFunc(targets, func(a netip.AddrPort) bool { return present[a] })
	}

	for range batches {
		r := <-results
		answered += r.answered
		errs = errors.Join(errs, r.err)
	}
	return answered, errs
}

// unknownName is the node name that pushPull passes to memberlist for an address whose node is not
// known yet.
const unknownName = "unknown"

// NotAllowedError is for scagent's own use. It is the error for a failed join of an address that
// Config.Allow rejects, or whose node has another secret. The message of Err, including any hint, is
// passed on unchanged.
type NotAllowedError struct{ Err error }

func (e *NotAllowedError) Error() string { return e.Err.Error() }
func (e *NotAllowedError) Unwrap() error { return e.Err }

// errNeedsSecret is the error of a node without a secret that tries to join a pool with one.
var errNeedsSecret = errors.New("its pool requires a secret")

// ErrOtherSecret is for scagent's own use. Config.Dial returns it if the node at an address has another
// secret than this one.
var ErrOtherSecret = errors.New("its pool has another secret")

// refusalOf returns the error to show, with its remedy, if the only seed has failed because of its
// secret. Otherwise it returns nil.
func refusalOf(err error, seeds []string) *NotAllowedError {
	switch {
	case len(seeds) != 1:
		return nil
	case errors.Is(err, errNeedsSecret):
		return &NotAllowedError{fmt.Errorf(`%w; hint: run "scagent invite" on that host, then start this agent with that -code instead of -open`, errNeedsSecret)}
	case errors.Is(err, ErrOtherSecret):
		return &NotAllowedError{fmt.Errorf(`%w; hint: get a code with "scagent invite" on that host, then run "scagent join -code CODE -join %s" here`, ErrOtherSecret, seeds[0])}
	}
	return nil
}

// pushPull exchanges the full state with a node. name is the node's memberlist name, or unknownName
// if only its address is known.
func (p *Pool) pushPull(name string, at netip.AddrPort) error {
	_, err := p.list.Join([]string{name + "/" + at.String()})
	if err != nil {
		p.joinErrors.Add(1)
		if p.config.Allow != nil {
			if err := p.config.Allow(at.Addr()); err != nil {
				return &NotAllowedError{err}
			}
		}
		if closedByPeer(err) && p.config.GossipKeys == nil && p.hasSecret(at) {
			return fmt.Errorf("%v: %w", at, errNeedsSecret)
		}
		if strings.Contains(err.Error(), ErrOtherSecret.Error()) { // memberlist keeps only the text of an error
			return fmt.Errorf("%v: %w", at, ErrOtherSecret)
		}
		return fmt.Errorf("no agent of cluster %q answered at %v: %s", p.config.Cluster, at, joinFailure(err))
	}

	p.joins.Add(1)
	return nil
}

// joinFailure returns the reason for a failed join on one line. memberlist reports it as a list.
func joinFailure(err error) string {
	text := err.Error()
	if _, one, ok := strings.Cut(text, "* failed to join "); ok {
		_, text, _ = strings.Cut(one, ": ") // drop the address
	}
	return strings.Join(strings.Fields(text), " ")
}

// closedByPeer reports whether an error from memberlist was caused by the peer closing the connection.
func closedByPeer(err error) bool {
	text := strings.TrimSpace(err.Error())
	closing := []error{syscall.ECONNRESET, syscall.EPIPE, io.EOF}
	return slices.ContainsFunc(closing, func(e error) bool { return strings.HasSuffix(text, e.Error()) })
}
