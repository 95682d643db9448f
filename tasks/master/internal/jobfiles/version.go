package jobfiles

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// Version identifies the temporary files that one execution of a task produced. Repeating the task
// may produce a different version.
type Version struct {
	Maker  uint64 // identifies the task; the same in all retry rounds of its job
	Digest uint64 // hash of the files' names and contents
}

// versionBytes is the length of an encoded Version.
const versionBytes = 16

// VersionOf returns the version of the temporary files of a task, or nil if it has none.
func VersionOf(task tasks.ID, temp []tasks.Input) *Version {
	if len(temp) == 0 {
		return nil
	}

	digest := sha256.New()
	byName := func(a, b tasks.Input) int { return strings.Compare(a.Name, b.Name) }
	for _, f := range slices.SortedFunc(slices.Values(temp), byName) {
		fmt.Fprintf(digest, "%s\x00%s\x00%s\x00", f.Name, f.Blob, f.Inline)
	}

	maker := sha256.Sum256(task[:])
	return &Version{Maker: binary.BigEndian.Uint64(maker[:]), Digest: binary.BigEndian.Uint64(digest.Sum(nil))}
}

// EncodeVersions encodes versions in the format of tasks.Outcome.TempUsed.
func EncodeVersions(versions []Version) string {
	var b []byte
	for _, v := range versions {
		b = binary.BigEndian.AppendUint64(b, v.Maker)
		b = binary.BigEndian.AppendUint64(b, v.Digest)
	}
	return string(b)
}

// DecodeVersions is the reverse of EncodeVersions.
func DecodeVersions(encoded string) (versions []Version) {
	for b := []byte(encoded); len(b) >= versionBytes; b = b[versionBytes:] {
		versions = append(versions, Version{Maker: binary.BigEndian.Uint64(b), Digest: binary.BigEndian.Uint64(b[8:])})
	}
	return versions
}

// maxBasis is the most versions that File.Basis lists. The limit is needed because a run's record
// stores a Basis for every file.
const maxBasis = 16

// BasisOf returns the File.Basis for a result's files: the first maxBasis of the encoded versions
// in used.
func BasisOf(used []byte) string { return string(used[:min(len(used), maxBasis*versionBytes)]) }

// Versions returns f's own version, if it has one, followed by the versions that it was made from.
func (f *File) Versions() (versions []Version) {
	if f.Version != nil {
		versions = append(versions, *f.Version)
	}
	return append(versions, DecodeVersions(f.Basis)...)
}

// IndexOfConflict returns the index of the first version that conflicts with u or with an earlier
// element of versions. It returns -1 if there is no conflict.
func (u *Usage) IndexOfConflict(versions []Version) int {
	earlier := Usage{Used: map[uint64]uint64{}}
	for i, v := range versions {
		if u.Excludes(v) || earlier.Excludes(v) {
			return i
		}
		earlier.Used[v.Maker] = v.Digest
	}
	return -1
}

// SelectedVersions returns the versions of the files that inputs select, each once.
func SelectedVersions(inputs []tasks.JobInput, jobs []Set) (versions []Version) {
	seen := map[Version]bool{}
	for _, f := range Selected(inputs, jobs) {
		for _, v := range f.Versions() {
			if !seen[v] {
				seen[v] = true
				versions = append(versions, v)
			}
		}
	}
	return versions
}

// HaveVersions reports whether any file of the jobs has a Version or was made from versioned files.
func HaveVersions(jobs []Set) bool {
	for i := range jobs {
		if len(jobs[i].digestsByMaker()) > 0 {
			return true
		}
	}
	return false
}

func (j *Set) digestsByMaker() map[uint64]uint64 {
	if j.digests != nil {
		return j.digests
	}

	j.digests = map[uint64]uint64{}
	for i := range j.Files {
		for _, v := range j.Files[i].Versions() {
			j.digests[v.Maker] = v.Digest
		}
	}
	return j.digests
}
