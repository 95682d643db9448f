package worker

import (
	"github.com/scagent/scagent/tasks/store/hints"
	"github.com/scagent/scagent/tasks/wire"
)

// Holdings are the cached contents of a worker, as masters learn of them. The methods must return quickly.
type Holdings interface {
	// Inventory returns up to most of the contents, the most recently used first.
	Inventory(most int) []hints.Key
	// CacheResult keeps a file of Config.Keep as the content with a hash, also after its release.
	CacheResult(name, hash string)
}

// AskInventory tells a master which contents the worker holds.
func (w *Worker) AskInventory(l *wire.Link, most int) {
	if w.cfg.Holdings != nil {
		l.SendInventory(w.cfg.Holdings.Inventory(most))
	}
}

// Hashed caches an output file, because a later task may have it as an input.
func (w *Worker) Hashed(_ *wire.Link, name, hash string) {
	if w.cfg.Holdings != nil {
		w.cfg.Holdings.CacheResult(name, hash)
		w.values.rename(name, hash)
	}
}
