// Package removal locks hosts out of a secured pool.
//
// `scagent remove` replaces the pool's secret with a new one that only the remaining known members
// get. Those members are the removal's heirs (see secret.Removal). The removed hosts still have the
// old secret, so the new one is sent only over connections on which both ends prove their node keys
// (exchange.go).
//
// A member that is in contact with its pool adopts the first removal that reaches it. A member that
// has been away first asks the members that it knew before, and adopts the removal that most of
// them have. Adoption is final: the member forgets the old secret, and so rejects any other
// rotation or removal that is based on it.
//
// remove.go plans and performs a removal, and ask.go collects the members' responses. remover.go
// watches for other members' removals and adopts them. known.go remembers the members' keys, and
// removed.go identifies the hosts that are locked out. state.go stores both on disk. split.go
// detects when two removals have split the pool.
package removal
