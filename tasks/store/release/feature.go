package release

import (
	"iter"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Feature is something that earlier releases lack.
type Feature struct {
	Since Number
	Name  string // the name by which users know it

	// Request lists the feature's fields and parameters in the HTTP API. An older agent rejects
	// them.
	Request []string
	// Local says that an agent never forwards a request with this feature to the keepers.
	Local bool

	// UsedBy reports whether a job uses the feature. It is set only if a master must not ignore the
	// feature. An older master then skips the stored job.
	UsedBy func(Job) bool
	// SpecField is the feature's field number in a task's spec (see package wire), or 0 if it is
	// not part of a task.
	SpecField uint8
	// OnWorker says that the worker must have the release too. It is false if workers announce the
	// ability itself, as they do for their kinds and resources.
	OnWorker bool
}

// Job groups the parts of a submission. None of its fields may be nil.
type Job struct {
	Task    *tasks.Task
	Target  *tasks.Target
	Options *tasks.Options
}

// roomForRows is the initial capacity of the feature table, which saves allocations whenever a
// command starts. The table may grow beyond it.
const roomForRows = 96

// The feature table and its indexes. Only add changes them.
var (
	features    = make([]*Feature, 0, roomForRows)
	ofMasters   = make([]*Feature, 0, roomForRows)
	ofWorkers   = make([]*Feature, 0, roomForRows)
	bySpecField [256]*Feature
)

// add appends f to the feature table and its indexes, and returns f.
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

// Features returns an iterator over all known features.
func Features() iter.Seq[*Feature] { return slices.Values(features) }

// Need returns the release that a job with this feature needs. If f is nil, it returns the zero
// Need, which any release satisfies.
func (f *Feature) Need() Need {
	if f == nil {
		return Need{}
	}
	return Need{Release: f.Since, For: f.Name}
}

// KeepersMayLack reports whether keepers can be the reason why a request with the feature is rejected.
func (f *Feature) KeepersMayLack() bool { return f.Since > Keepers.Since && !f.Local }

// InSpec returns the feature that a field of a task's spec belongs to, or nil.
func InSpec(field uint8) *Feature { return bySpecField[field] }

// InRequest returns the feature that a field or parameter of the HTTP API belongs to, or nil.
func InRequest(name string) *Feature {
	for _, f := range features {
		if slices.Contains(f.Request, name) {
			return f
		}
	}
	return nil
}

// ForWorker returns the newest feature that the job uses and that its workers must support, or nil
// if there is none.
func ForWorker(j Job) *Feature { return newest(ofWorkers, j) }

var noTask tasks.Task

// ForMaster returns the oldest release whose master supports the given target and options.
// wire.SpecNeed does the same for a task.
func ForMaster(target *tasks.Target, options *tasks.Options) Need {
	need := newest(ofMasters, Job{&noTask, target, options}).Need()
	if options.Start == nil || len(options.Start.Releases) == 0 {
		return need
	}

	// The master must also support the jobs that this one waits for. If it skipped one of them, it
	// would cancel this job.
	return need.Max(Need{Release: Number(slices.Max(options.Start.Releases)), For: "-after for a job with newer options"})
}

// newest returns the newest of the features in among that j uses, or nil. If several are from the
// same release, the first one wins.
func newest(among []*Feature, j Job) (found *Feature) {
	for _, f := range among {
		isNewer := found == nil || f.Since > found.Since
		if isNewer && f.UsedBy(j) {
			found = f
		}
	}
	return found
}
