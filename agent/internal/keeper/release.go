package keeper

import (
	"fmt"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/release"
)

// checkRelease returns an error if a host's release is too old for it to become a keeper.
func (k *Keeper) checkRelease(name string, number release.Number) error {
	r := k.replica.Load()
	if r != nil && number < release.Manifests && slices.ContainsFunc(r.files.store.Replica.Hashes(), filetree.IsManifestName) {
		return fmt.Errorf("%s can't become a keeper: its release can't store the jobs' directories; hint: upgrade scagent on that host", name)
	}
	return release.Check(name, number)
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

		if number != 0 {
			releases[h.Node] = number
		}
	}
	return releases
}
