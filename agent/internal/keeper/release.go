package keeper

import (
	"cmp"
	"fmt"
	"maps"

	"github.com/scagent/scagent/tasks/store/release"
)

// Any keeper may lead next, so the leader accepts only the jobs that each of them can run.

// releaseOf returns the release of node, given the release that it reported. Releases before 5
// don't report one, so it falls back to gossip, and to release 4 if the node isn't a member either.
func (k *Keeper) releaseOf(node string, reported release.Number) release.Number {
	return cmp.Or(reported, k.cfg.ReleaseOf(node), release.Four)
}

// CheckNeed returns an error, naming the keeper, if any keeper is too old for a job with the given
// need. It doesn't block.
func (t *Term) CheckNeed(need release.Need) error {
	now := t.r.current()
	for _, h := range now.hosts() {
		if h.Node == t.r.cfg.Self.Node || t.r.releaseOf(h.Node, now.Releases[h.Node]) >= need.Release {
			continue
		}

		remedy := "upgrade it"
		if need.For != release.Limits.Name && need.For != release.LimitChanges.Name { // only the keepers can count a limit
			remedy += ", or submit the job with -keep here"
		}
		return fmt.Errorf("the scagent on keeper %s is too old for a job with %s; hint: %s", t.r.nameOf(h), need.For, remedy)
	}
	return nil
}

// noteReleases replicates the releases of the keepers, so that later leaders know those of keepers that are off.
func (t *Term) noteReleases(v *view) error {
	if maps.Equal(v.Releases, releasesOf(v.hosts(), v.statuses, v.Releases)) {
		return nil
	}
	return t.changeSettings(func(s *Settings) { s.Releases = releasesOf(v.hosts(), v.statuses, s.Releases) })
}

// releasesOf returns the release that each host reported, by node. For a host that didn't respond,
// it uses the entry in known.
func releasesOf(hosts []Host, statuses map[string]status, known map[string]release.Number) map[string]release.Number {
	releases := map[string]release.Number{}
	for _, h := range hosts {
		number := known[h.Node]
		if s, asked := statuses[h.Node]; asked && s.err == nil {
			number = s.Release
		}

		if number != release.Any {
			releases[h.Node] = number
		}
	}
	return releases
}

// checkRelease returns an error if host h, whose status is s, is too old to run the jobs that the
// keepers have stored.
func (k *Keeper) checkRelease(h Host, s status) error {
	r := k.replica.Load()
	if r == nil {
		return nil
	}
	t := r.term.Load()
	if t == nil {
		return nil
	}
	m := t.master.Load()
	if m == nil {
		return nil
	}

	if need := (*m).Need(); k.releaseOf(h.Node, s.Release) < need.Release {
		return fmt.Errorf("%s can't become a keeper: its scagent is too old for a stored job with %s; hint: upgrade it", h.Name, need.For)
	}
	return nil
}
