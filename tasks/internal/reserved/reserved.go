// Package reserved adds up whose tasks have reserved a worker's resources, such as its GPUs. Workers
// and masters use it to say who is in the way of a waiting task.
package reserved

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Entry is the amount of one resource that the tasks of one owner have reserved.
type Entry struct {
	Name, Owner string
	Amount      int64
}

// List contains the reservations on one worker, sorted by resource and owner.
type List []Entry

// Add counts the needs of one more task.
func (l *List) Add(owner string, needs tasks.Resources) {
	for name, amount := range needs {
		e := Entry{Name: name, Owner: owner}
		at, found := slices.BinarySearchFunc(*l, e, func(a, b Entry) int {
			return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Owner, b.Owner))
		})
		if !found {
			*l = slices.Insert(*l, at, e)
		}
		(*l)[at].Amount += amount
	}
}

// Total returns how much of each resource is reserved.
func (l List) Total() tasks.Resources {
	total := tasks.Resources{}
	for _, e := range l {
		total[e.Name] += e.Amount
	}
	return total
}

// Use describes one resource of a worker that offers have.
func (l List) Use(name string, have tasks.Resources) *tasks.ResourceUse {
	entries := slices.DeleteFunc(slices.Clone(l), func(e Entry) bool { return e.Name != name || e.Owner == "" })
	slices.SortStableFunc(entries, func(a, b Entry) int { return cmp.Compare(b.Amount, a.Amount) })

	use := &tasks.ResourceUse{Name: name, Used: l.Total().Amount(name), Total: have.Amount(name)}
	for _, e := range entries {
		use.Holders = append(use.Holders, tasks.ResourceHolder{Owner: e.Owner, Amount: tasks.Resources{name: e.Amount}.Amount(name)})
	}
	return use
}
