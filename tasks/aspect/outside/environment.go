package outside

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Environment is a virtualenv or conda environment that was activated in the submitter's shell.
type Environment struct {
	Dir       string `json:"dir"`
	CondaName string `json:"conda,omitempty"` // empty for a virtualenv

	// InProject is its path in the project, if it lies there but isn't uploaded.
	InProject string `json:"in_project,omitempty"`

	// IsRequired says that the command depends on it. Otherwise a worker without it runs the task too.
	IsRequired bool `json:"required,omitempty"`

	// The fields below are set by Describe.
	Packages string   `json:"packages"` // a digest of the names and versions
	Identity Identity `json:"id"`
	// HasProject says that the project itself is installed in it, as by pip install -e, so it works
	// only where the project has its original path.
	HasProject bool `json:"has_project,omitempty"`
	// Sources are the other directories that are installed in that way, by absolute path. A worker's
	// own checkout of one has the same version, but may have other code.
	Sources map[string]Identity `json:"sources,omitempty"`
}

// SetEnvironments records the activated environments of t, in their order in PATH.
func SetEnvironments(t *tasks.Task, list []Environment) { setList(t, taskmeta.Activated, list) }

// EnvironmentsOf returns the activated environments of t. It returns none if t chooses its programs
// in another way, which a retry may have added.
func EnvironmentsOf(t *tasks.Task) []Environment {
	if _, hasPath := t.Env["PATH"]; hasPath || t.Image != nil || t.Setup != nil {
		return nil
	}
	return listOf[Environment](t, taskmeta.Activated)
}

// Title returns a name for messages, such as: conda environment "ml".
func (e Environment) Title() string {
	if e.CondaName != "" {
		return fmt.Sprintf("conda environment %q", filepath.Base(e.CondaName))
	}
	return "virtualenv " + tasks.QuoteWord(e.Dir)
}

// Programs returns the directory that activation puts into PATH.
func (e Environment) Programs() string { return filepath.Join(e.Dir, "bin") }

// Variables returns the other variables that activation sets.
func (e Environment) Variables() map[string]string {
	if e.CondaName != "" {
		return map[string]string{"CONDA_PREFIX": e.Dir, "CONDA_DEFAULT_ENV": e.CondaName}
	}
	return map[string]string{"VIRTUAL_ENV": e.Dir}
}

// Describe reads e.Dir on the submitter's host, and fills in the fields that workers compare.
func (e *Environment) Describe(p *tasks.Project) (err error) {
	if e.Identity, err = Identify(e.Dir); err != nil {
		return err
	}
	e.Packages = packagesIn(e.Dir)

	for _, dir := range editableSources(e.Dir) {
		isInside := func(top string) bool { return filename.WithinOnHost(dir, top) }
		id, err := Identify(dir)

		switch {
		case slices.ContainsFunc(p.Paths(), isInside):
			e.HasProject = true
		case err == nil && !isInside(e.Dir) && len(e.Sources) < maxFiles:
			if e.Sources == nil {
				e.Sources = map[string]Identity{}
			}
			e.Sources[dir] = id
		}
	}
	return nil
}

// sourcePath matches an absolute path on a line of a .pth file, or as a value in the mapping of
// setuptools' finder.
var sourcePath = text.MustCompile(`(?m)^(/.*?)\r?$|': '(/[^']*)'`)

// editableSources returns the paths from which an environment imports code that isn't in it.
func editableSources(dir string) (paths []string) {
	for _, name := range installed(dir, "*.pth", "*.egg-link", "__editable__*.py") {
		contents, _ := os.ReadFile(filepath.Join(dir, name))
		for _, match := range sourcePath.FindAllStringSubmatch(string(contents), -1) {
			if source := match[1] + match[2]; !strings.Contains(source, "-packages") { // another installation's packages are no checkout
				paths = append(paths, source)
			}
		}
	}
	return paths
}

// Check returns an error unless this host has e at the same path, with the same packages and
// versions. The submitter's very directory passes even if its packages have changed since.
func (e Environment) Check() error {
	if _, err := os.Stat(e.Programs()); err != nil {
		return fmt.Errorf("your %s is missing", e.Title())
	}
	if !e.Identity.IsAt(e.Dir) && packagesIn(e.Dir) != e.Packages {
		return fmt.Errorf("your %s has other packages or versions", e.Title())
	}

	for _, dir := range slices.Sorted(maps.Keys(e.Sources)) {
		if !e.Sources[dir].IsAt(dir) {
			return fmt.Errorf("your %s imports your own copy of %s", e.Title(), dir)
		}
	}
	return nil
}

// packagesIn returns a digest of what is installed in an environment. It uses only names, which
// include the versions of Python and of each package, and are the same on all platforms.
func packagesIn(dir string) string {
	var names []string
	for _, name := range installed(dir, "*.dist-info", "*.egg-info", "*.egg-link", "*.py") {
		if !strings.HasPrefix(path.Base(name), "pip-") { // each Python brings its own version
			names = append(names, strings.ToLower(name)) // installers differ in case
		}
	}

	records, _ := fs.Glob(os.DirFS(dir), "conda-meta/*-*-*.json")
	for _, name := range records {
		names = append(names, name[:strings.LastIndex(name, "-")]) // without the build
	}

	slices.Sort(names)
	pythons, _ := fs.Glob(os.DirFS(dir), sitePackages)
	sum := sha256.Sum256([]byte(strings.Join(append(pythons, names...), "\n")))
	return hex.EncodeToString(sum[:12])
}

const sitePackages = "lib/*/site-packages"

// installed returns the entries of an environment's site-packages that match a pattern, relative to dir.
func installed(dir string, patterns ...string) []string {
	names, _ := fs.Glob(os.DirFS(dir), sitePackages+"/*")

	return slices.DeleteFunc(names, func(name string) bool {
		return !slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, _ := path.Match(pattern, path.Base(name))
			return matches
		})
	})
}
