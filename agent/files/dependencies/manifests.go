package dependencies

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"golang.org/x/mod/modfile"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks/aspect/outside"
)

// manifest is what matters of a manifest file. All paths are relative to its directory.
type manifest struct {
	paths      []string          // of dependencies
	packages   map[string]string // the names in node_modules of those paths
	members    []string          // patterns for the members of its workspace
	memberFile string            // the name of a member's manifest
}

// parsers has a function for each kind of manifest. A manifest that can't be parsed has no paths,
// and its own tool will report the mistake.
var parsers = map[string]func(text []byte) manifest{
	"go.mod":       parseGoMod,
	"go.work":      parseGoWork,
	"Cargo.toml":   parseCargo,
	"package.json": parsePackageJSON,
}

// OfManifests returns the files that the uploaded manifests refer to. It reads the manifests of the
// project's root, of the directory in which tasks start, and of the members of their workspaces.
func OfManifests(l *projectdir.Listing) []outside.File {
	var names []string
	for _, dir := range []string{".", l.Project.Start} {
		for _, base := range slices.Sorted(maps.Keys(parsers)) {
			names = append(names, path.Join(dir, base))
		}
	}

	f := finder{project: l.Project}
	isRead := map[string]bool{}
	for i := 0; i < len(names); i++ {
		if name := names[i]; !isRead[name] && l.Sends(name) && !isVendored(l, name) {
			isRead[name] = true
			names = append(names, f.read(l, name)...)
		}
	}
	return f.found
}

// isVendored reports whether Go takes the dependencies of a manifest from a copy in the project.
func isVendored(l *projectdir.Listing, name string) bool {
	return path.Base(name) == "go.mod" && l.Sends(path.Join(path.Dir(name), "vendor/modules.txt"))
}

// isInstalled reports whether Node.js finds an uploaded copy of a package from the directory dir.
func isInstalled(l *projectdir.Listing, dir, name string) bool {
	for ; name != ""; dir = path.Dir(dir) {
		if copied := path.Join(dir, "node_modules", name); l.Sends(copied) || l.SendsLink(copied) {
			return true
		}
		if dir == "." {
			break
		}
	}
	return false
}

// read adds the files that one manifest refers to, and returns the manifests of its members.
func (f *finder) read(l *projectdir.Listing, name string) (members []string) {
	text, _ := os.ReadFile(filepath.Join(f.project.Path, name)) // the upload reports an unreadable file
	m := parsers[path.Base(name)](bytes.TrimPrefix(text, []byte("\uFEFF")))

	dir := path.Dir(name)
	for _, relative := range slices.Concat(m.paths, m.members) {
		if !isInstalled(l, dir, m.packages[relative]) {
			f.add(dir, relative, name)
		}
	}

	for _, pattern := range m.members {
		matches, _ := fs.Glob(os.DirFS(f.project.Path), path.Join(dir, pattern, m.memberFile))
		members = append(members, matches...)
	}
	return members
}

func parseGoMod(text []byte) (m manifest) {
	if file, err := modfile.Parse("go.mod", text, nil); err == nil {
		m.paths = replacements(file.Replace)
	}
	return m
}

func parseGoWork(text []byte) manifest {
	file, err := modfile.ParseWork("go.work", text, nil)
	if err != nil {
		return manifest{}
	}

	m := manifest{paths: replacements(file.Replace), memberFile: "go.mod"}
	for _, use := range file.Use {
		m.members = append(m.members, use.Path)
	}
	return m
}

func replacements(list []*modfile.Replace) (paths []string) {
	for _, replace := range list {
		paths = append(paths, replace.New.Path)
	}
	return paths
}

func parseCargo(text []byte) manifest {
	var tables map[string]any
	toml.Unmarshal(text, &tables)

	workspace, _ := tables["workspace"].(map[string]any)
	return manifest{paths: cargoPaths(tables, false), members: texts(workspace["members"]), memberFile: "Cargo.toml"}
}

// cargoPaths returns the values of "path" in the tables of dependencies, at any depth.
func cargoPaths(table map[string]any, isInDependencies bool) (paths []string) {
	for _, key := range slices.Sorted(maps.Keys(table)) {
		switch value := table[key].(type) {
		case string:
			if isInDependencies && key == "path" {
				paths = append(paths, value)
			}
		case map[string]any:
			listsDependencies := strings.HasSuffix(key, "dependencies") || key == "patch" || key == "replace"
			paths = append(paths, cargoPaths(value, isInDependencies || listsDependencies)...)
		}
	}
	return paths
}

func parsePackageJSON(text []byte) manifest {
	var fields struct {
		Dependencies, DevDependencies, OptionalDependencies map[string]string
		Workspaces                                          any
	}
	json.Unmarshal(text, &fields)

	m := manifest{members: texts(fields.Workspaces), memberFile: "package.json", packages: map[string]string{}}
	if object, isOfYarn := fields.Workspaces.(map[string]any); isOfYarn {
		m.members = texts(object["packages"])
	}

	for _, list := range []map[string]string{fields.Dependencies, fields.DevDependencies, fields.OptionalDependencies} {
		for _, name := range slices.Sorted(maps.Keys(list)) {
			protocol, relative, hasProtocol := strings.Cut(list[name], ":")
			if !hasProtocol {
				relative = list[name]
			}
			if !hasProtocol || protocol == "file" || protocol == "link" || protocol == "portal" {
				m.paths = append(m.paths, relative)
				m.packages[relative] = name
			}
		}
	}
	return m
}

// texts returns the strings in a decoded array.
func texts(array any) (list []string) {
	values, _ := array.([]any)
	for _, value := range values {
		if text, isText := value.(string); isText {
			list = append(list, text)
		}
	}
	return list
}
