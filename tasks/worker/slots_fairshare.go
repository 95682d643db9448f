package worker

import (
	"cmp"
	"maps"
	"time"
)

// Owners share the slots of a worker equally. A free slot goes to the waiting owner that holds the fewest. If the slots
// cannot be divided evenly, as with a single one, owners hold equal numbers again and again. The time for which they have
// held slots decides then.

// account is the record of one owner.
type account struct {
	attempts int     // that wait for slots or have them
	slots    int     // that its attempts hold
	used     float64 // the seconds of its ended attempts, times their slots; see accounts.floor
}

// accounts has the records of the owners. Worker.mu guards it.
type accounts struct {
	byOwner map[string]*account

	// floor is the least time that counts for an owner. It follows the owners that compete, so that a new or idle owner
	// begins level with them, and saves no credit.
	floor float64
}

// maxAccounts is the number of accounts from which those without attempts are removed.
const maxAccounts = 1024

// ownerOf returns the name of the account of a. The tasks of an older master count as those of one owner.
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

// used returns the time that counts for an owner.
func (as *accounts) used(ac *account) float64 { return max(ac.used, as.floor) }

// compare orders two owners. The first gets the next slot.
func (as *accounts) compare(a, b *account) int {
	return cmp.Or(cmp.Compare(a.slots, b.slots), cmp.Compare(as.used(a), as.used(b)))
}

// enter counts the slots of an attempt that gets them. lanes has the attempts that still wait.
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

// leave is the reverse of enter.
func (as *accounts) leave(a *attempt) {
	a.account.attempts--
	a.account.slots -= a.slots
}
