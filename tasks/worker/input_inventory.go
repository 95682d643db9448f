package worker

import (
	"github.com/scagent/scagent/tasks/store/holdings"
	"github.com/scagent/scagent/tasks/wire"
)

// Holdings gives access to the worker's cached files, so that masters can learn about them. Its
// methods must return quickly.
type Holdings interface {
	// Inventory lists the cached files, the most recently used first. It returns no more than most.
	Inventory(most int) []holdings.Key
	// AddResult caches an output file from Config.Keep under its hash, so that it remains
	// available after it is released.
	AddResult(name, hash, master string)
}

// AskInventory tells a master which contents the worker holds.
func (w *Worker) AskInventory(l *wire.Link, most int) {
	if w.cfg.Holdings != nil {
		l.SendInventory(w.cfg.Holdings.Inventory(most))
	}
}

// Hashed handles the master's report of an output file's hash. It caches the file under that hash,
// because a later task may need it as an input.
func (w *Worker) Hashed(l *wire.Link, name, hash string) {
	if w.cfg.Holdings != nil {
		w.cfg.Holdings.AddResult(name, hash, l.Peer().Node)
		w.values.rename(name, hash)
	}
}
