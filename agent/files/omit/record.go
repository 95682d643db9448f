package omit

import (
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// Record says how the directories of a job were packed. Its text is tasks.Options.Packing.
type Record struct {
	Exclude   []string
	Gitignore bool
	Links     string // the value of -links
	Relative  bool   // the value of -relative

	ProjectMax int64 // the value of -project-max; 0: the default

	// Complete says that the record has all patterns. It is false for a job without a record, and if the patterns did not fit.
	Complete bool

	// A retry may send a part of a directory, or the directory above it. These fields keep the meaning of paths then.
	dirs   []string // the names of the job's directories in the work directory
	placed []string // the paths of Exclude within these, as patterns for the work directory
}

// ParseRecord is the reverse of Record.String. It leaves out what it cannot read.
func ParseRecord(text string) Record {
	values, err := url.ParseQuery(text) // it returns the valid parts too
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

// String returns the record in the form of the query of a URL. It leaves out what exceeds tasks.MaxPackingBytes.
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
		if len(values.Encode()) <= tasks.MaxPackingBytes {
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

// WithUnknownDirs returns the record for a job whose tasks also get directories of their own. Each directory of a
// retry may be one of these, so the paths apply in it.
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

// distinct returns the texts of two lists, sorted and each once.
func distinct(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}
