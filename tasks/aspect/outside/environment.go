package outside

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// Environment is a virtualenv or conda environment that was activated in the submitter's shell.
type Environment struct {
	Dir       string `json:"dir"`
	CondaName string `json:"conda,omitempty"` // empty for a virtualenv

	// IsRequired says that the command depends on it. Otherwise a worker without it runs the task too.
	IsRequired bool `json:"required,omitempty"`

	// The fields below are set by Describe.
	Packages string   `json:"packages"` // a digest of the names and versions
	Identity Identity `json:"id"`
	// HasProject says that the project itself is installed in it, as by pip install -e, so it works
	// only where the project has its original path.
	HasProject bool `json:"has_project,omitempty"`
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

	for _, name := range installed(e.Dir, "*.pth", "*.egg-link", "__editable__*.py") {
		text, _ := os.ReadFile(filepath.Join(e.Dir, name))
		isIn := func(top string) bool { return bytes.Contains(text, []byte(top)) }
		e.HasProject = e.HasProject || slices.ContainsFunc(p.Paths(), isIn)
	}
	return nil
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
