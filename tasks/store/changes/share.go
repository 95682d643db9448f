package changes

import (
	"sync"
	"sync/atomic"
)

// Share is a number of inotify instances and watches. All of a user's programs draw these from the
// same limits.
type Share struct {
	Instances int64
	Watches   int64
}

// usualShare returns how many inotify instances and watches this process may use.
var usualShare = sync.OnceValue(func() Share {
	return Share{Instances: readLimit("max_user_instances") / 4, Watches: readLimit("max_user_watches") / 2}
})

var (
	loweredShare atomic.Pointer[Share] // nil outside of tests

	usedWatches, usedInstances atomic.Int64
)

// LowerShare limits this process to a smaller share until restore is called. It is for tests, and affects all agents in the
// process. Instances and watches that exist already stay. A Live may still watch 8,192 directories if it has an instance.
func LowerShare(to Share) (restore func()) {
	usual := usualShare()
	before := loweredShare.Swap(&Share{Instances: min(to.Instances, usual.Instances), Watches: min(to.Watches, usual.Watches)})
	return func() { loweredShare.Store(before) }
}

// UsedShare returns how many inotify instances and watches this process is using.
func UsedShare() Share { return Share{Instances: usedInstances.Load(), Watches: usedWatches.Load()} }

func allowedShare() Share {
	if lowered := loweredShare.Load(); lowered != nil {
		return *lowered
	}
	return usualShare()
}
