package delivery

import (
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// Plan says where the files of one task belong.
type Plan struct {
	Places []Place
	// Sub is the directory for files without a place: absolute, or relative to the output directory.
	Sub string
	// ValueFile is the path for the value of a call that has travelled as a file. Empty: it is not written.
	ValueFile string

	// Outputs and Always are the patterns of -out and -out-always, and Sent has the sources of the inputs. The default of
	// each is what the result says.
	Outputs, Always []string
	Sent            *tasks.Sent

	// Own says that this user has submitted the job. Files from a trusted worker then follow all links of the user.
	Own bool
	// Confined says that other files follow no link out of the output directory, even if a pattern names it.
	Confined bool

	// JoblogRow is for a task whose project has a Joblog, see inplace.DeliveredRows.
	JoblogRow string

	isAlways bool // the task has failed, and all its changes are wanted
	isTemp   bool // the files are those of -out-temp
}

// Place is the path of a result in the work directory, and its path here.
type Place struct{ Name, Here string }

// The rule for a symbolic link on the way to a result:
//
//   - A link that a task has returned (place_links.go) gives way to a later directory of that name. If the user asks for
//     a result below such a link, it leads neither out of the output directory nor to a file that exists.
//   - A link that the user has made is followed.
//   - For a worker with only a token, and for the job of another owner, a link in the part of the path that the worker
//     chose must lead to a directory below the part that was named.

// destination is the path of a result here.
type destination struct {
	path     string
	returned int // number of elements at the end of path that the task has returned: a match and what is below it
	confined int // number of elements at the end of path that must stay below the others
}

// parent returns the directory that contains d.
func (d destination) parent() destination {
	return destination{filepath.Dir(d.path), max(d.returned-1, 0), max(d.confined-1, 0)}
}

// destinationOf returns the path for the result called name. isPartial says that it has the suffix of a failed task.
func (d *outputs) destinationOf(name string, isDir bool) (to destination, isPartial bool) {
	below := tree.ArrivalName(name, d.task.State, &d.naming)
	isPartial = below != name
	to.returned = countElements(name)
	if len(d.patterns) > 0 {
		to.returned -= strings.Count(name[:tree.Matched(d.patterns, name)], "/")
	}

	dir := d.subDir()
	if place, found := d.placeOf(name); found {
		dir = place.Here
		below = strings.TrimPrefix(name[len(place.Name):], "/")
		to.returned = countElements(below) + 1
		if isPartial {
			dir += tree.FailedSuffix
		}
	}

	to.path = filepath.Clean(d.r.names.inDir(dir, below, isDir))
	to.confined = d.confinedElements(name, below)
	return to, isPartial
}

// subDir returns the directory for the files without a place.
func (d *outputs) subDir() string {
	if filepath.IsAbs(d.plan.Sub) {
		return d.plan.Sub
	}
	return filepath.Join(d.r.cfg.Dir, d.plan.Sub)
}

// destination returns ledger.Delivery.Destination: the absolute path of each pattern of the task.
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

// absolute returns the same path whatever link has led the shell to the current directory.
func (r *Receiver) absolute(at string) string {
	if filepath.IsAbs(at) {
		return filepath.Clean(at)
	}

	if r.currentDir == "" {
		r.currentDir, _ = tree.RealPath(".") // without it, no relative path can be written
	}
	return filepath.Join(r.currentDir, at)
}

// placeOf returns the place of a result, or else that of the nearest directory above it.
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

// confinedElements returns destination.confined for the result called name. below is its path in its place.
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

// chosenElements returns the number of elements of name after the longest beginning that a pattern spells out.
func chosenElements(name string, patterns []string) int {
	elements := strings.Split(name, "/")
	named := 0
	for _, pattern := range patterns {
		for i, element := range strings.Split(path.Clean(pattern), "/") {
			if i == len(elements) || element != elements[i] || tree.IsPattern(element) {
				break
			}
			named = max(named, i+1)
		}
	}
	return len(elements) - named
}
