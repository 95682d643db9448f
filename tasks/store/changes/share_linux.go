package changes

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// readLimit returns a limit of inotify, or 0 after an error.
func readLimit(name string) int64 {
	text, _ := os.ReadFile("/proc/sys/fs/inotify/" + name)
	limit, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return limit
}

func maxWatches() int64 { return allowedShare().Watches }

// maxInstances splits this process's inotify instances between single snapshots (private) and
// Lives. That way idle directories can't take the instances that interpreters need, or the reverse.
func maxInstances() (private, live int64) {
	all := allowedShare().Instances
	live = min(all, max(1, all/4))
	return all - live, live
}

// privateInstances counts the instances that serve a single snapshot.
var privateInstances atomic.Int64

// openPrivateInstance returns an instance for a single snapshot, or nil if the share or the user's limit is reached.
func openPrivateInstance() *instance {
	limit, _ := maxInstances()
	if count := privateInstances.Add(1); count > limit {
		privateInstances.Add(-1)
		return nil
	}

	in := openInstance()
	if in == nil {
		privateInstances.Add(-1)
	}
	return in
}

func (in *instance) closePrivate() {
	in.close()
	privateInstances.Add(-1)
}

// instancePool spreads any number of Lives over a few instances.
type instancePool struct {
	// mu guards open and instance.users. It is held while an instance is closed, so that opening
	// the next one doesn't exceed the share.
	mu   sync.Mutex
	open []*instance
}

var liveInstances instancePool

// join returns a new instance if the share allows it, and otherwise the one with the fewest users. It returns nil if there is none.
func (p *instancePool) join() *instance {
	p.mu.Lock()
	defer p.mu.Unlock()

	if _, limit := maxInstances(); int64(len(p.open)) < limit {
		if in := openInstance(); in != nil {
			p.open = append(p.open, in)
		}
	}
	if len(p.open) == 0 {
		return nil
	}

	in := slices.MinFunc(p.open, func(a, b *instance) int { return cmp.Compare(a.users, b.users) })
	in.users++
	return in
}

// leave ends the watches of a notifier. The last user closes the instance.
func (p *instancePool) leave(n *notifier) {
	p.mu.Lock()
	defer p.mu.Unlock()

	in := n.instance
	in.users--
	if in.users == 0 {
		p.open = slices.DeleteFunc(p.open, func(each *instance) bool { return each == in })
		in.close()
		return
	}

	for id := range n.watches {
		in.unsubscribe(&n.inbox, id)
	}
}
