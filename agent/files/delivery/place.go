package delivery

import (
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Plan says where the files of one task belong.
type Plan struct {
	Places []Place
	// Sub is the directory for the files that Places doesn't cover. It is absolute, or relative to
	// the output directory.
	Sub string
	// ValueFile is where to write the return value of a function call, if the worker sent it as a
	// file. If ValueFile is empty, the value isn't written.
	ValueFile string

	// Outputs and Always are the -out and -out-always patterns, and Sent says where the inputs were
	// read from. Each defaults to the value recorded in the task's result.
	Outputs, Always []string
	Sent            *tasks.Sent

	// Own says that this user submitted the job. If the worker is also trusted, files may then be
	// written through any of the user's symbolic links.
	Own bool
	// Confined forbids writing through a symbolic link that leads out of the output directory, even
	// if a pattern names the link. It doesn't apply if Own is set and the worker is trusted.
	Confined bool

	// JoblogRow is the task's row for the job log, if its project has a Joblog. See
	// inplace.DeliveredRows.
	JoblogRow string

	isAlways bool       // the task has failed, and all its changes are wanted
	kept     *keptFiles // not nil if those changes come from project.KeptChanges
	isTemp   bool       // the files are -out-temp files

	hasExited bool // the failed task ended with an exit status or an exception, so its files are whole
}

// Place maps a result's path in the task's work directory (Name) to a path on this host (Here).
type Place struct{ Name, Here string }

// These rules apply if the path to a result passes through a symbolic link:
//
//   - A link that came from a task, called a returned link (place_links.go), is replaced if a later
//     task returns a directory of that name. If the user asks for a result below a returned link,
//     the link is followed, but it must not lead out of the output directory or to an existing
//     file.
//   - A link that the user made is followed.
//   - Links are restricted if the worker has only a worker token, or if the job belongs to someone
//     else. A link in the part of the path that the worker chose must then point to a directory
//     below the part that the job named.

// destination is the local path of a result, with the counts needed to apply the rules for symbolic
// links.
type destination struct {
	path     string
	returned int // how many trailing path elements came from the task: a pattern's match and below
	confined int // how many trailing path elements must not lead out of the directory above them
}

// parent returns the directory that contains d.
func (d destination) parent() destination {
	return destination{filepath.Dir(d.path), max(d.returned-1, 0), max(d.confined-1, 0)}
}

// destinationOf returns the local path for the result called name. isPartial reports that the path
// was given filetree.FailedSuffix, because the task didn't succeed.
func (d *outputs) destinationOf(name string, isDir bool) (to destination, isPartial bool) {
	below := filetree.ArrivalName(name, d.task.State, &d.naming)
	isPartial = below != name
	to.returned = countElements(name)
	if len(d.patterns) > 0 {
		to.returned -= strings.Count(name[:filetree.Matched(d.patterns, name)], "/")
	}

	dir := d.subDir()
	if place, found := d.placeOf(name); found {
		dir = place.Here
		below = strings.TrimPrefix(name[len(place.Name):], "/")
		to.returned = countElements(below) + 1
		if isPartial {
			dir += filetree.FailedSuffix
		}
	}

	to.path = filepath.Clean(d.r.names.inDir(dir, below, isDir))
	to.confined = d.confinedElements(name, below)
	return to, isPartial
}

// subDir returns the directory for the files that Plan.Places doesn't cover.
func (d *outputs) subDir() string {
	if filepath.IsAbs(d.plan.Sub) {
		return d.plan.Sub
	}
	return filepath.Join(d.r.cfg.Dir, d.plan.Sub)
}

// destination returns the value for ledger.Delivery.Destination: the absolute local path of each of
// the task's output patterns, separated by NUL bytes.
func (d *outputs) destination() string {
	patterns := d.task.Origin.Unescaped().Outputs
	if len(patterns) == 0 {
		patterns = []string{"."}
	}

	var paths []string
	for _, pattern := range patterns {
		at := filepath.Join(d.subDir(), pattern)
		if place, found := d.placeOf(path.Clean(pattern)); found {
			at = place.Here
		}
		paths = append(paths, d.r.absolute(at))
	}
	return strings.Join(paths, "\x00")
}

// absolute makes a path absolute. It resolves symbolic links in the current directory's path, so
// the result doesn't depend on how the shell got there.
func (r *Receiver) absolute(at string) string {
	if filepath.IsAbs(at) {
		return filepath.Clean(at)
	}

	if r.currentDir == "" {
		r.currentDir, _ = filetree.RealPath(".") // if this fails, so does writing to a relative path
	}
	return filepath.Join(r.currentDir, at)
}

// placeOf returns the entry of Plan.Places for name, or else for the nearest directory above it.
func (d *outputs) placeOf(name string) (nearest Place, found bool) {
	for _, p := range d.plan.Places {
		covers := name == p.Name || strings.HasPrefix(name, p.Name+"/")
		if covers && len(p.Name) > len(nearest.Name) {
			nearest = p
			found = true
		}
	}
	return nearest, found
}

// confinedElements computes destination.confined for the result called name. below is the result's
// path relative to its Place, or to Plan.Sub if it has none.
func (d *outputs) confinedElements(name, below string) int {
	switch {
	case d.plan.Own && d.task.TrustedWorker:
		return 0
	case d.plan.Confined:
		return countElements(path.Join(d.plan.Sub, below))
	}
	return min(chosenElements(name, d.patterns), countElements(below))
}

func countElements(name string) int {
	if name == "" {
		return 0
	}
	return strings.Count(name, "/") + 1
}

// chosenElements returns how many trailing path elements of name the worker was free to choose.
// These are the elements after the longest prefix that one of the patterns spells out literally.
func chosenElements(name string, patterns []string) int {
	elements := strings.Split(name, "/")
	named := 0
	for _, pattern := range patterns {
		for i, element := range strings.Split(path.Clean(pattern), "/") {
			if i == len(elements) || element != elements[i] || filetree.IsPattern(element) {
				break
			}
			named = max(named, i+1)
		}
	}
	return len(elements) - named
}
