package worker

import (
	"cmp"
	"maps"
	"time"
)

// Owners share a worker's slots equally. A free slot goes to the waiting owner that holds the
// fewest. Ties are common if the slots can't be divided evenly, as with a single slot, and are
// broken in favor of the owner that has used less slot time.

// account tracks one owner's use of the worker's slots, for fair sharing.
type account struct {
	attempts int     // the number of its attempts that are queued or hold slots
	slots    int     // the number of slots that its attempts hold
	used     float64 // slot-seconds used by its finished attempts; see accounts.floor
}

// accounts holds the fair-share accounts of all owners. Worker.mu guards it.
type accounts struct {
	byOwner map[string]*account

	// floor is the minimum usage that is assumed for any owner. It follows the usage of the owners
	// that are competing for slots, so that a new or idle owner starts level with them and can't
	// build up credit.
	floor float64
}

// maxAccounts is the number of accounts at which the accounts without attempts are removed.
const maxAccounts = 1024

// ownerOf returns the name of the account to which a is charged. The tasks of a master that names
// no owner share one account.
func ownerOf(a *attempt) string { return cmp.Or(a.task.Owner, a.master) }

// open gives an accepted attempt the account of its owner.
func (as *accounts) open(a *attempt) {
	owner := ownerOf(a)
	a.account = as.byOwner[owner]

	if a.account == nil {
		if len(as.byOwner) >= maxAccounts {
			maps.DeleteFunc(as.byOwner, func(_ string, old *account) bool { return old.attempts == 0 })
		}
		a.account = &account{}
		as.byOwner[owner] = a.account
	}
}

// charge adds the run time of an attempt that has ended.
func (as *accounts) charge(a *attempt, ran time.Duration) {
	a.account.used += max(0, ran.Seconds()) * float64(a.slots)
}

// used returns the usage with which an owner is ranked, which is at least as.floor.
func (as *accounts) used(ac *account) float64 { return max(ac.used, as.floor) }

// compare orders two accounts by their claim to the next free slot. The result is negative if a
// goes first.
func (as *accounts) compare(a, b *account) int {
	return cmp.Or(cmp.Compare(a.slots, b.slots), cmp.Compare(as.used(a), as.used(b)))
}

// enter charges the slots of a to its owner's account, and updates the floor. lanes contains the
// attempts that are still queued.
func (as *accounts) enter(a *attempt, lanes []*lane) {
	ac := a.account
	ac.attempts++
	ac.slots += a.slots
	ac.used = as.used(ac)

	least := ac.used
	for _, l := range lanes {
		least = min(least, as.used(l.account))
	}
	as.floor = least
}

// leave removes a and its slots from its owner's account.
func (as *accounts) leave(a *attempt) {
	a.account.attempts--
	a.account.slots -= a.slots
}
