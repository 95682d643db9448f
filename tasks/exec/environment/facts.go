package environment

import (
	"sync"

	"github.com/scagent/scagent/tasks/store/dircache"
)

// facts is the knowledge about a ready entry that its attempts share. Each part is read at its first use.
type facts struct {
	products     func() map[string]productKind
	interpreters func() interpreters
	clones       func() []Clone
	shellWarning func() string
	notFound     func() string

	// differences is for the entry of a commit. It has the results of differingInputs, by the layout of the setup.
	differences sync.Map

	installerOnce sync.Once
	installer     string // see installerWarning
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
