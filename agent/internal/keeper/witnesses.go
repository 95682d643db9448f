package keeper

import (
	"maps"
	"slices"
	"time"
)

const (
	// maxWitnesses is how many members, besides its own keepers, a replica asks at once whether the
	// keepers have ended.
	maxWitnesses = 8
	// witnessInterval is the minimum time before the same member is asked again.
	witnessInterval = 30 * time.Second
)

// witnesses chooses the members that a replica asks whether its keepers have ended. It records when
// each was last asked, so that every member of a large pool gets its turn.
type witnesses map[Host]time.Time

// next returns up to maxWitnesses members that were asked least recently, and records that they are
// being asked now.
func (w witnesses) next(members []Host, now time.Time) []Host {
	maps.DeleteFunc(w, func(h Host, _ time.Time) bool { return !slices.Contains(members, h) })

	due := slices.DeleteFunc(slices.Clone(members), func(h Host) bool { return now.Sub(w[h]) < witnessInterval })
	slices.SortFunc(due, func(a, b Host) int { return w[a].Compare(w[b]) })
	due = due[:min(len(due), maxWitnesses)]

	for _, h := range due {
		w[h] = now
	}
	return due
}
