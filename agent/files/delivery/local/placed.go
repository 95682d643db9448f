package local

import (
	"time"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
)

// Placed lists the results of a task that have been moved to their destinations.
type Placed []placed

type placed struct {
	name    string
	size    int64
	modTime time.Time
	isEdit  bool
}

// Add records that a result was moved to name. state is the staged file, and Add does nothing if it
// is nil. isEdit is as in ledger.Maker.
func (p *Placed) Add(name string, state *File, isEdit bool) {
	if state != nil {
		*p = append(*p, placed{name, state.Size(), state.ModTime(), isEdit})
	}
}

// Results returns the current state of the placed files, omitting any that were written to since.
// Call it after the last rename, because renaming a hard link updates the change time of all its
// names.
func (p Placed) Results(disk Disk) (results []ledger.Result) {
	for _, file := range p {
		if f := At(disk, file.name); f != nil && f.Size() == file.size && f.ModTime().Equal(file.modTime) {
			result := f.asResult()
			result.IsEdit = file.isEdit
			results = append(results, result)
		}
	}
	return results
}
