package release

import (
	"iter"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Feature is something that earlier releases lack.
type Feature struct {
	Since Number
	Name  string // as users know it

	// Request has its fields and parameters in the HTTP API. An older agent rejects them.
	Request []string
	// Local says that an agent never passes such a request on to the keepers.
	Local bool

	// UsedBy is set if a master must not ignore the feature. An older master then omits the stored job.
	UsedBy func(Job) bool
	// SpecField is its number in the spec of a task, see package wire; 0: it is not part of a task.
	SpecField uint8
	// OnWorker says that the worker needs the release too. It is false if workers announce the ability itself, as they
	// do with their kinds and resources.
	OnWorker bool
}

// Job has the parts of a submission. None is nil.
type Job struct {
	Task    *tasks.Task
	Target  *tasks.Target
	Options *tasks.Options
}

// roomForRows saves allocations at the start of each command. The table may grow beyond it.
const roomForRows = 96

// The table, and its indexes. Only add changes them.
var (
	features    = make([]*Feature, 0, roomForRows)
	ofMasters   = make([]*Feature, 0, roomForRows)
	ofWorkers   = make([]*Feature, 0, roomForRows)
	bySpecField [256]*Feature
)

// add appends a row to the table.
func add(f *Feature) *Feature {
	features = append(features, f)

	if f.UsedBy != nil {
		ofMasters = append(ofMasters, f)
	}
	if f.OnWorker {
		ofWorkers = append(ofWorkers, f)
	}
	if f.SpecField != 0 {
		bySpecField[f.SpecField] = f
	}
	return f
}

// Features yields the rows of the table.
func Features() iter.Seq[*Feature] { return slices.Values(features) }

// Need returns the need of a job with the feature, which may be nil.
func (f *Feature) Need() Need {
	if f == nil {
		return Need{}
	}
	return Need{Release: f.Since, For: f.Name}
}

// KeepersMayLack reports whether keepers can be the reason why a request with the feature is rejected.
func (f *Feature) KeepersMayLack() bool { return f.Since > Keepers.Since && !f.Local }

// InSpec returns the feature of a field of a spec, or nil.
func InSpec(field uint8) *Feature { return bySpecField[field] }

// InRequest returns the feature of a field or parameter of the HTTP API, or nil.
func InRequest(name string) *Feature {
	for _, f := range features {
		if slices.Contains(f.Request, name) {
			return f
		}
	}
	return nil
}

// ForWorker returns the newest feature of a job that its workers need, or nil.
func ForWorker(j Job) *Feature { return newest(ofWorkers, j) }

var noTask tasks.Task

// ForMaster returns the oldest release that obeys a target and options. wire.SpecNeed does the same for a task.
func ForMaster(target *tasks.Target, options *tasks.Options) Need {
	need := newest(ofMasters, Job{&noTask, target, options}).Need()
	if options.Start == nil || len(options.Start.Releases) == 0 {
		return need
	}

	// A release that omits the awaited job would cancel this one.
	return need.Max(Need{Release: Number(slices.Max(options.Start.Releases)), For: "-after for a job with newer options"})
}

// newest returns the newest of some features that a job uses, or nil. Within a release, the first row wins.
func newest(among []*Feature, j Job) (found *Feature) {
	for _, f := range among {
		isNewer := found == nil || f.Since > found.Since
		if isNewer && f.UsedBy(j) {
			found = f
		}
	}
	return found
}
