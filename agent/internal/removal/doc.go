// Package removal shuts hosts out of a secured pool.
//
// `scagent remove` replaces the secret by one that only the known members get, see secret.Removal. The removed hosts
// have the old secret, so the new one travels on connections on which both ends prove their node keys
// (exchange.go).
//
// A member that is in touch with its pool adopts the first removal that reaches it. A member that was away first
// asks the members that it knew before, and adopts the removal that most of them have. An adoption is final: the
// member forgets the old secret, and with it every rotation and removal that follows from that secret.
//
// remove.go plans and makes a removal, and ask.go collects the answers of the members. remover.go watches for the
// removals of others and adopts them. known.go remembers the keys of members, and removed.go identifies the hosts
// that are shut out. state.go has the stored form of both. split.go detects that two removals have split the pool.
package removal
