package environment

import (
	"sync"

	"github.com/scagent/scagent/tasks/internal/dircache"
)

// facts caches information about a ready entry for all the attempts that use it. Each item is read
// from disk on first use.
type facts struct {
	products     func() map[string]productKind
	interpreters func() interpreters
	clones       func() []Clone
	shellWarning func() string
	notFound     func() string

	// differences caches the results of differingInputs, keyed by the layout of the setup's entry.
	// It is used only for an entry that contains a git commit.
	differences sync.Map

	installerOnce sync.Once
	installer     string // the result of installerWarning
}

func factsOf(hold *dircache.Hold) *facts {
	return hold.Memo(func() any {
		l := layout(hold.Dir())
		return &facts{
			products:     sync.OnceValue(l.readProducts),
			interpreters: sync.OnceValue(l.readInterpreters),
			clones:       sync.OnceValue(l.readClones),
			shellWarning: sync.OnceValue(l.readShellWarning),
			notFound:     sync.OnceValue(l.readNotFound),
		}
	}).(*facts)
}

func (e *entry) facts() *facts { return factsOf(e.hold) }
