package local

import (
	"time"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
)

// Placed has the results of a task that have taken their places.
type Placed []placed

type placed struct {
	name    string
	size    int64
	modTime time.Time
	isEdit  bool
}

// Add adds a result. state is that of the staged file, and isEdit is as in ledger.Maker.
func (p *Placed) Add(name string, state *File, isEdit bool) {
	if state != nil {
		*p = append(*p, placed{name, state.Size(), state.ModTime(), isEdit})
	}
}

// Results returns those that nobody has written since. It is called after the last rename, because the rename of a hard
// link changes the state of all its names.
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
