package keeper

import (
	"maps"
	"slices"
	"time"
)

const (
	// maxWitnesses bounds the members that a replica asks for the end at once, besides its own keepers.
	maxWitnesses = 8
	// witnessInterval is the least time between two such questions to one member.
	witnessInterval = 30 * time.Second
)

// witnesses chooses the members that a replica asks for the end of the keepers. It has the time of the last question to
// each, so that all members of a large pool get their turn.
type witnesses map[Host]time.Time

// next returns the members whose last question is the oldest, and records a new one.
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
