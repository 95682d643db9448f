package omit

import (
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
)

// Record holds the options with which a job's directories were packed, so that a retry can use the
// same ones. Its String form is stored in tasks.Options.Packing.
type Record struct {
	Exclude   []string
	Gitignore bool
	Links     string // the value of -links
	Relative  bool   // the value of -relative

	ProjectMax int64 // the value of -project-max, or 0 for the default

	// Complete says that the record includes all of the job's patterns. It is false if the job has
	// no record, or if the patterns did not fit.
	Complete bool

	// A retry may upload only a subdirectory, or a parent directory. These fields let path patterns
	// keep their meaning in that case.
	dirs   []string // the names of the job's directories in the work directory
	placed []string // the path patterns of Exclude, made relative to the work directory
}

// ParseRecord is the reverse of Record.String. It leaves out what it cannot read.
func ParseRecord(text string) Record {
	values, err := url.ParseQuery(text) // after an error, it still returns the valid parts
	projectMax, _ := strconv.ParseInt(values.Get("project-max"), 10, 64)
	return Record{
		Exclude:    values["exclude"],
		Gitignore:  values.Has("gitignore"),
		Links:      values.Get("links"),
		Relative:   values.Has("relative"),
		Complete:   text != "" && err == nil && !values.Has("incomplete"),
		ProjectMax: projectMax,
		dirs:       values["dir"],
		placed:     values["placed"],
	}
}

// String encodes the record as a URL query. If that would exceed api.MaxPackingBytes, it drops
// patterns and marks the record as incomplete.
func (r Record) String() string {
	values := url.Values{"exclude": r.Exclude, "links": {r.Links}, "dir": r.dirs, "placed": r.placed}
	if r.Gitignore {
		values.Set("gitignore", "1")
	}
	if r.Relative {
		values.Set("relative", "1")
	}
	if r.ProjectMax > 0 {
		values.Set("project-max", strconv.FormatInt(r.ProjectMax, 10))
	}
	if !r.Complete {
		values.Set("incomplete", "1")
	}

	for _, key := range []string{"dir", "placed", "exclude"} {
		if len(values.Encode()) <= api.MaxPackingBytes {
			break
		}
		values.Del(key)
		values.Set("incomplete", "1")
	}
	return values.Encode()
}

// Record returns the record of a job whose tasks share dirs. It includes the earlier record of the filter.
func (f *Filter) Record(dirs []Dir) Record {
	r := Record{
		Exclude:    distinct(f.earlier.Exclude, f.exclude),
		Gitignore:  f.gitignore,
		Links:      f.earlier.Links,
		Relative:   f.earlier.Relative,
		ProjectMax: f.earlier.ProjectMax,
		Complete:   f.earlier.Complete || len(f.exclude) > 0,
	}

	var names, placed []string
	for _, dir := range dirs {
		for _, text := range f.exclude {
			for _, p := range pathsIn(dir, text) {
				names = append(names, dir.Name)
				placed = append(placed, path.Join(PatternQuoter.Replace(dir.Name), p))
			}
		}
	}
	r.dirs = distinct(f.earlier.dirs, names)
	r.placed = distinct(f.earlier.placed, placed)
	return r
}

// WithUnknownDirs returns the record for a job whose tasks also have their own directories. Any
// directory in a retry could be one of those, so path patterns are applied in each of them.
func (r Record) WithUnknownDirs() Record {
	r.dirs = nil
	return r
}

// hasDirAbove reports whether a name in the work directory is below one of the directories of the job.
func (r *Record) hasDirAbove(name string) bool {
	return slices.ContainsFunc(r.dirs, func(dir string) bool {
		return name != dir && (dir == "." || strings.HasPrefix(name, dir+"/"))
	})
}

// distinct returns the sorted union of a and b.
func distinct(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}
