package doctor

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// staleSecretFile returns a finding if the secret file still contains the secret that `scagent
// remove` replaced.
func (d *Doctor) staleSecretFile() []api.Finding {
	f := d.StaleSecretFile
	if f == nil {
		return nil
	}
	return []api.Finding{finding(api.CauseSecretFile, "make the file writable for the agent, or replace it with another member's secret file",
		`%s still contains the secret from before "scagent remove", and the new one is only in the state directory: %s`, f.Path, f.Cause)}
}

// findSplit returns a finding if conflicting runs of `scagent remove` have split the pool.
func (d *Doctor) findSplit(ctx context.Context) []api.Finding {
	if d.FindSplit == nil {
		return nil
	}

	if f, found := d.FindSplit(ctx); found {
		return []api.Finding{f}
	}
	return nil
}

// withSplit replaces the findings about different secrets with the finding in split, if there is
// one. Their remedy, which is to copy the secret, would let a removed host back in.
func withSplit(findings, split []api.Finding) []api.Finding {
	if len(split) == 0 {
		return findings
	}

	findings = slices.DeleteFunc(findings, func(f api.Finding) bool { return f.Cause == api.CauseSecret })
	return Sort(append(findings, split...))
}

// withoutRemoved filters out the peers that `scagent remove` has shut out, because it is expected
// that they can't connect. It returns the remaining peers, and a line of text for each removed
// host.
func (d *Doctor) withoutRemoved(ctx context.Context, peers []Peer) (others []Peer, lines []string) {
	if d.RemovedAt == nil {
		return peers, nil
	}

	names := make([]string, len(peers))
	removed := make([]bool, len(peers))
	var wg sync.WaitGroup
	for i, p := range peers {
		if !p.Member {
			wg.Go(func() { names[i], removed[i] = d.RemovedAt(ctx, d.withZone(p.At)) })
		}
	}
	wg.Wait()

	for i, p := range peers {
		line := fmt.Sprintf("%s was removed from the pool, so don't give it the secret", phrase.Clean(names[i]))
		switch {
		case !removed[i]:
			others = append(others, p)
		case !slices.Contains(lines, line):
			lines = append(lines, line)
		}
	}
	return others, lines
}

// withZone adds the IPv6 zone (the interface) to a link-local address, if an announcement from that
// address has revealed it.
func (d *Doctor) withZone(at netip.AddrPort) netip.AddrPort {
	if d.Beacon == nil {
		return at
	}
	for _, s := range d.Beacon.Sightings() {
		if s.From.WithZone("") == at.Addr() {
			return netip.AddrPortFrom(s.From, at.Port())
		}
	}
	return at
}

// warnOfRemoved adds a caveat to the findings about different secrets, because their remedy may
// advise sharing the secret, and a removed host isn't always recognized.
func (d *Doctor) warnOfRemoved(findings []api.Finding) {
	for i, f := range findings {
		if d.RemovedAt != nil && f.Cause == api.CauseSecret {
			findings[i].Remedy = "if you removed that host, do nothing; otherwise " + f.Remedy
		}
	}
}
