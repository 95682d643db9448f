package jobfiles

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Usage records which versions of temporary input files a job has used, so that conflicting
// versions can be detected.
type Usage struct {
	Used    map[uint64]uint64 `codec:",omitempty"` // maps Version.Maker to Version.Digest
	Earlier []Offer           `codec:",omitempty"` // the oldest first
}

// Offer records the versions that a task's attempts were sent before the run switched to other
// input files.
type Offer struct {
	Task     tasks.ID
	Attempt  uint32 // the last of these attempts
	Versions []Version
}

// Excludes reports whether v conflicts with the job's usage, because the job has used a different
// version of the same files.
func (u *Usage) Excludes(v Version) bool {
	digest, isUsed := u.Used[v.Maker]
	return isUsed && digest != v.Digest
}

// Add records that the job has used versions. Only the first version from each maker is kept. Add
// reports whether a newly recorded version conflicts with the files in jobs or with an earlier
// offer.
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

// hasRival reports whether a different version from v's maker appears in jobs or in an earlier
// offer, so that an attempt could use it.
func (u *Usage) hasRival(v Version, jobs []Set) bool {
	for i := range jobs {
		if digest, found := jobs[i].digestsByMaker()[v.Maker]; found && digest != v.Digest {
			return true
		}
	}

	isRival := func(other Version) bool { return other.Maker == v.Maker && other != v }
	return slices.ContainsFunc(u.Earlier, func(o Offer) bool { return slices.ContainsFunc(o.Versions, isRival) })
}

// Offered returns the versions that an attempt was sent. found is true only if the run has switched
// to other files since then.
func (u *Usage) Offered(task tasks.ID, attempt uint32) (_ []Version, found bool) {
	for _, o := range u.Earlier {
		if o.Task == task && attempt <= o.Attempt {
			return o.Versions, true
		}
	}
	return nil, false
}

// InPlaceOf returns, for each element of versions, the version from the same maker that the job has
// used. The versions must have been passed to Add.
func (u *Usage) InPlaceOf(versions []Version) (used []Version) {
	for _, v := range versions {
		used = append(used, Version{Maker: v.Maker, Digest: u.Used[v.Maker]})
	}
	return used
}
