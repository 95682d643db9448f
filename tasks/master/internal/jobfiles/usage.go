package jobfiles

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Usage is what a run knows of the versions that its job has used.
type Usage struct {
	Used    map[uint64]uint64 `codec:",omitempty"` // the Digest by the Maker
	Earlier []Offer           `codec:",omitempty"` // the oldest first
}

// Offer has the versions that the attempts of a task got before the run took other files.
type Offer struct {
	Task     tasks.ID
	Attempt  uint32 // the last of these attempts
	Versions []Version
}

// Excludes reports whether the job has used another version of the same files.
func (u *Usage) Excludes(v Version) bool {
	digest, isUsed := u.Used[v.Maker]
	return isUsed && digest != v.Digest
}

// Add notes that the job has used versions. The first of each maker stays. Add reports whether that may exclude
// files of jobs, or of an earlier offer, that were allowed before.
func (u *Usage) Add(versions []Version, jobs []Set) (excludes bool) {
	if u.Used == nil {
		u.Used = map[uint64]uint64{}
	}

	for _, v := range versions {
		if _, isUsed := u.Used[v.Maker]; !isUsed {
			u.Used[v.Maker] = v.Digest
			excludes = excludes || u.hasRival(v, jobs)
		}
	}
	return excludes
}

// hasRival reports whether an attempt may get or have another version than v.
func (u *Usage) hasRival(v Version, jobs []Set) bool {
	for i := range jobs {
		if digest, found := jobs[i].digestsByMaker()[v.Maker]; found && digest != v.Digest {
			return true
		}
	}

	isRival := func(other Version) bool { return other.Maker == v.Maker && other != v }
	return slices.ContainsFunc(u.Earlier, func(o Offer) bool { return slices.ContainsFunc(o.Versions, isRival) })
}

// Offered returns the versions of an attempt, if the run has taken other files since its offer.
func (u *Usage) Offered(task tasks.ID, attempt uint32) (_ []Version, found bool) {
	for _, o := range u.Earlier {
		if o.Task == task && attempt <= o.Attempt {
			return o.Versions, true
		}
	}
	return nil, false
}

// InPlaceOf returns the used version of each maker of versions, which were added.
func (u *Usage) InPlaceOf(versions []Version) (used []Version) {
	for _, v := range versions {
		used = append(used, Version{Maker: v.Maker, Digest: u.Used[v.Maker]})
	}
	return used
}
