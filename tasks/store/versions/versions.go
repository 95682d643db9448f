// Package versions decides which cached blobs belong only to old versions of a project. It does no
// I/O and reads no clock.
//
// A Table remembers, for each blob of a project, the newest job that used it as an input or an
// output. A later job supersedes the blobs that it doesn't use itself, with these exceptions:
//
//   - Jobs that ran at the same time don't supersede each other, because the project's next version
//     contains the results of both.
//   - A job doesn't supersede one that is more than twice its size. It probably sent only a part of
//     the project, as with -exclude or -cache-dir, or left out a large -in file.
//   - A blob that was dropped and then needed again stays until spareJobs jobs in a row haven't used
//     it. So a user who alternates between two branches or data sets pays for one more transfer,
//     and not for one at every switch.
//   - A blob stays while another project lists it, such as a second worktree.
package versions

import (
	"maps"
	"slices"
	"time"
)

const (
	maxProjects = 64
	maxDropped  = 256 // per project
	spareJobs   = 8

	// minRememberedBytes is the size of the smallest blob that is remembered after it was dropped.
	// Smaller ones are cheap to transfer again.
	minRememberedBytes = 1 << 20
)

// Job describes the version of a project that one job has used.
type Job struct {
	Project string    // see project.Family
	SentAt  time.Time // when its files were read, by the submitter's clock
	Began   time.Time // when it began on this host
	Bytes   int64     // the total size of its blobs

	Inputs, Outputs []string // the hashes of its blobs
}

// Table lists the blobs of the projects that were used last. It can be encoded as JSON. The zero
// value is empty. It is not safe for concurrent use.
type Table struct {
	Projects map[string]*project `json:"projects"`
}

type project struct {
	Used    time.Time      `json:"used"`
	Blobs   map[string]use `json:"blobs"`             // by hash
	Dropped []string       `json:"dropped,omitempty"` // the most recently dropped one last
}

// use describes the newest job that used a blob. Its times are Unix nanoseconds.
type use struct {
	SentAt   int64 `json:"sent"`
	Ended    int64 `json:"ended"`
	JobBytes int64 `json:"job_bytes"`

	HasReturned bool `json:"returned,omitempty"` // it was needed again after it had been dropped
	Misses      int  `json:"misses,omitempty"`   // how many later jobs haven't used it
}

// Note records the blobs of a job that has ended at now.
func (t *Table) Note(j Job, now time.Time) {
	p := t.projectOf(j.Project)
	p.Used = now

	for _, hash := range slices.Concat(j.Inputs, j.Outputs) {
		old := p.Blobs[hash]
		u := use{SentAt: max(old.SentAt, j.SentAt.UnixNano()), Ended: now.UnixNano(), JobBytes: j.Bytes}
		u.HasReturned = old.HasReturned || slices.Contains(p.Dropped, hash)
		p.Blobs[hash] = u
	}
}

// projectOf returns the named project, and adds it if it is new.
func (t *Table) projectOf(name string) *project {
	maps.DeleteFunc(t.Projects, func(_ string, p *project) bool { return p == nil || p.Blobs == nil }) // from a damaged file
	if p := t.Projects[name]; p != nil {
		return p
	}

	if t.Projects == nil {
		t.Projects = map[string]*project{}
	}
	if len(t.Projects) >= maxProjects {
		byUse := func(a, b string) int { return t.Projects[a].Used.Compare(t.Projects[b].Used) }
		delete(t.Projects, slices.MinFunc(slices.Collect(maps.Keys(t.Projects)), byUse))
	}

	t.Projects[name] = &project{Blobs: map[string]use{}}
	return t.Projects[name]
}

// Drop removes a blob from a cache, and returns its size, or 0 if the cache lacks it. If the blob is
// in use, Drop leaves it and sets isInUse.
type Drop func(hash string) (size int64, isInUse bool)

// Supersede calls drop for each blob that j supersedes. Note must have been called for j. A blob that
// is in use is tried again after the project's next job.
func (t *Table) Supersede(j Job, drop Drop) {
	p := t.projectOf(j.Project)

	for hash, u := range p.Blobs {
		if !j.supersedes(u) {
			continue
		}

		if u.HasReturned && u.Misses+1 < spareJobs {
			u.Misses++
			p.Blobs[hash] = u
			continue
		}
		if t.isListedByOther(p, hash) {
			delete(p.Blobs, hash)
			continue
		}

		size, isInUse := drop(hash)
		if !isInUse {
			delete(p.Blobs, hash)
		}
		if size >= minRememberedBytes {
			p.Dropped = append(p.Dropped, hash)
		}
	}

	p.Dropped = slices.Delete(p.Dropped, 0, max(len(p.Dropped)-maxDropped, 0))
}

func (j *Job) supersedes(u use) bool {
	isEarlier := u.SentAt < j.SentAt.UnixNano() && u.Ended <= j.Began.UnixNano()
	return isEarlier && u.JobBytes <= 2*j.Bytes
}

func (t *Table) isListedByOther(p *project, hash string) bool {
	for _, other := range t.Projects {
		if _, isListed := other.Blobs[hash]; isListed && other != p {
			return true
		}
	}
	return false
}
