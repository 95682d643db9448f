package links

import (
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/scagent/scagent/"

// commonPackages import nothing of this module, and every package may import them.
var commonPackages = []string{module + "tasks/observe/logs", module + "tasks/exec/errno", module + "membership/backoff", module + "membership/wake"}

// registryLibrary reads container images.
const registryLibrary = "github.com/google/go-containerregistry/"

// validatingLibrary validates requests and answers against the OpenAPI document.
const validatingLibrary = "github.com/getkin/kin-openapi/"

// commandPackages implement commands.
var commandPackages = []string{
	module + "command/internal/admin",
	module + "command/internal/agentcmd",
	module + "command/internal/calls",
	module + "command/internal/demo",
	module + "command/internal/install",
	module + "command/internal/jobcmd",
	module + "command/internal/mapcmd",
	module + "command/internal/retry",
	module + "command/internal/submit",
	module + "command/internal/top",
}

// submittingPackages are the commands that send tasks. They share code only through other packages.
var submittingPackages = []string{
	module + "command/internal/calls",
	module + "command/internal/mapcmd",
	module + "command/internal/retry",
	module + "command/internal/submit",
}

// rules lists what a package and those below it must not import. A path that ends in "!" stands for
// that package alone.
var rules = []struct {
	in      string
	except  []string // files or packages for which the rule does not hold
	no      []string
	because string
}{
	{in: "membership", no: []string{module + "tasks", module + "agent", module + "command"}, because: "membership knows nothing of tasks"},
	{in: "tasks", no: []string{module + "membership", module + "agent", module + "command", "github.com/hashicorp/memberlist"}, because: "tasks know a node by its id and a function that dials it"},
	{in: "tasks/query", no: []string{module}, because: "queries know nothing of the rest"},
	{in: "tasks/wire", no: []string{module + "tasks/master", module + "tasks/worker", module + "tasks/runner"}, because: "wire knows nothing of scheduling"},
	{in: "tasks/store", no: []string{module + "tasks/master", module + "tasks/worker", module + "tasks/runner", module + "tasks/exec", module + "tasks/schedule"}, because: "a store does not know who uses it"},
	{in: "tasks/store/journal", no: []string{module + "tasks/wire", module + "tasks/store/blob", module + "tasks/store/filetree"}, because: "a journal knows nothing of tasks but their IDs"},
	{in: "tasks/syntax", no: []string{module + "tasks/store", module + "tasks/exec", module + "tasks/runner", module + "tasks/master", module + "tasks/worker", module + "tasks/wire"}, because: "syntax only reads what users type"},
	{in: "tasks/observe", no: []string{module + "tasks/master", module + "tasks/worker", module + "tasks/runner", module + "tasks/exec"}, because: "observers know nothing of what they observe"},
	{in: "tasks/observe/logs", no: []string{module}, because: "every package may import the log"},
	{in: "tasks/exec/errno", no: []string{module}, because: "every package may import it"},
	{in: "membership/wake", no: []string{module}, because: "every package may import it"},
	{in: "membership/backoff", no: []string{module}, because: "every package may import it"},
	{in: "tasks/exec", no: []string{module + "tasks/runner", module + "tasks/master", module + "tasks/worker", module + "tasks/wire", "net/http"}, because: "what runners share knows no kind of task and no network"},
	{in: "tasks/master", no: []string{module + "tasks/runner", module + "tasks/exec", module + "tasks/worker"}, because: "a master does not know how a task is run"},
	{in: "tasks/schedule", no: []string{module + "tasks/wire", module + "tasks/store/journal", module + "tasks/master", module + "tasks/worker", module + "tasks/runner", "net", "sync"}, because: "the scheduler only computes"},
	{in: "tasks/worker", no: []string{module + "tasks/master"}, because: "a worker does not know where a task came from"},
	{in: "tasks/runner", no: []string{module + "tasks/master", module + "tasks/worker", module + "tasks/wire", "net/http"}, because: "runners know nothing of the network"},
	{in: "agent/port", no: []string{module + "tasks", module + "membership"}, because: "the port knows nothing of members or tasks"},
	{in: "agent/client", no: []string{module + "agent!", module + "membership", module + "tasks/wire!", module + "agent/api/server"}, because: "a client talks HTTP"},
	{in: "agent/api/server", no: []string{module + "tasks/master", module + "tasks/wire"}, because: "handlers decode, call agent/internal/jobs and encode"},
	{in: "agent/internal/jobs", no: []string{module + "agent/api/server", module + "agent/client"}, because: "the job service lies below the HTTP API"},
	{in: "agent/ui", no: []string{module}, because: "the page is files, and a browser asks the API"},
	{in: "agent", no: []string{module + "command", "github.com/mitchellh/cli"}, because: "an agent knows no flags and no terminals"},
	{in: "command", no: []string{"github.com/hashicorp/memberlist", module + "tasks/wire", module + "tasks/worker"}, because: "commands go through agent/client"},
	{in: "command", except: []string{"command/internal/agentcmd", "command/internal/demo"}, no: []string{module + "agent!"}, because: "only agentcmd and demo start an agent"},
	{in: "command/internal/cmdflag", no: commandPackages, because: "a shared package knows no command"},
	{in: "command/internal/flagfile", no: commandPackages, because: "a shared package knows no command"},
	{in: "command/internal/cmdutil", no: commandPackages, because: "a shared package knows no command"},
	{in: "command/internal/outcome", no: commandPackages, because: "a shared package knows no command"},
	{in: "command/internal/follow", no: commandPackages, because: "a shared package knows no command"},
	{in: "command/internal/jobflags", no: submittingPackages, because: "it serves all of these commands"},
	{in: "command/internal/sender", no: submittingPackages, because: "it serves all of these commands"},
	{in: "command/internal/hints", no: submittingPackages, because: "it serves all of these commands"},
	{in: "command/internal/calls", no: submittingPackages, because: "shared code belongs in jobflags, sender or hints"},
	{in: "command/internal/mapcmd", no: submittingPackages, because: "shared code belongs in jobflags, sender or hints"},
	{in: "command/internal/retry", no: submittingPackages, because: "shared code belongs in jobflags, sender or hints"},
	{in: "command/internal/submit", no: submittingPackages, because: "shared code belongs in jobflags, sender or hints"},
	{in: "agent/files", no: []string{module + "command", module + "agent!"}, because: "the command line and the Go API share these packages"},
}

// TestArrows checks the directions of imports that docs/internals/architecture.md shows.
func TestArrows(t *testing.T) {
	onlyMembership := "github.com/hashicorp/memberlist"
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		rel := filepath.ToSlash(strings.TrimPrefix(path, "../../"))
		dir := filepath.ToSlash(filepath.Dir(rel))
		for _, imp := range imports(t, path) {
			if slices.Contains(commonPackages, imp) {
				continue
			}
			if imp == onlyMembership && dir != "membership" && dir != "membership/internal/guard" {
				t.Errorf("%s imports %s: only membership and its guard do", rel, imp)
			}
			if strings.HasPrefix(imp, registryLibrary) && !strings.HasPrefix(dir, "agent/files/image") && dir != "test/harness/registrytest" {
				t.Errorf("%s imports %s: only agent/files/image does, so that embedded agents do not link it", rel, imp)
			}
			if strings.HasPrefix(imp, validatingLibrary) {
				t.Errorf("%s imports %s: only tests do, so that no program links it", rel, imp)
			}
			for _, r := range rules {
				excepted := slices.Contains(r.except, rel) || slices.Contains(r.except, dir)
				if dir != r.in && !strings.HasPrefix(dir, r.in+"/") || excepted {
					continue
				}
				for _, no := range r.no {
					exact, only := strings.CutSuffix(no, "!")
					if own := module + r.in; imp == own || strings.HasPrefix(imp, own+"/") {
						continue
					}
					if imp == exact || !only && strings.HasPrefix(imp, strings.TrimSuffix(exact, "/")+"/") {
						t.Errorf("%s imports %s: %s", rel, imp, r.because)
					}
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestTopLevelHasOnlyItsDirectories(t *testing.T) {
	allowed := []string{"agent", "command", "docs", "membership", "tasks", "test"}

	for _, pattern := range []string{"*/*.go", "*/*/*.go"} {
		files, _ := fs.Glob(os.DirFS("../.."), pattern) // the patterns are valid
		for _, file := range files {
			dir, _, _ := strings.Cut(file, "/")
			if !slices.Contains(allowed, dir) && dir[0] != '.' {
				t.Errorf("%s is in a new top-level directory; want it below one of %v", file, allowed)
			}
		}
	}
}

// The examples of package tasks import agent. So with one test inside tasks, Go compiles most of the module twice.
func TestTestsOfTasksAreOutsideThePackage(t *testing.T) {
	pkg, err := build.ImportDir("../../tasks", 0)
	if err != nil {
		t.Fatal(err)
	}
	if len(pkg.TestGoFiles) > 0 {
		t.Errorf("%v are in package tasks; want tasks_test", pkg.TestGoFiles)
	}
}

// TestClientLinksNoAgent checks what a program links that imports only agent/client. The parser of expr is
// linked, because the promised method BenchRequest.Check compiles a query.
func TestClientLinksNoAgent(t *testing.T) {
	forbidden := []string{
		"github.com/hashicorp/memberlist",
		"go.etcd.io/bbolt",
		module + "agent/api/server",
		module + "tasks/master",
	}

	checkLinks(t, "agent/client", forbidden, "a client links no part of an agent")
}

func TestAgentLinksNoRegistryLibrary(t *testing.T) {
	checkLinks(t, "agent", []string{module + "agent/files/image"}, "only programs that import agent/images link the library for registries")
}

// checkLinks fails the test if a package imports a forbidden one, directly or through other packages of the module.
func checkLinks(t *testing.T, root string, forbidden []string, because string) {
	seen := map[string]bool{}
	var visit func(dir, chain string)
	visit = func(dir, chain string) {
		if seen[dir] {
			return
		}
		seen[dir] = true

		for _, imp := range packageImports(t, dir) {
			if slices.Contains(forbidden, imp) {
				t.Errorf("%s imports %s: %s", chain, imp, because)
			} else if next, own := strings.CutPrefix(imp, module); own {
				visit(next, chain+" -> "+next)
			}
		}
	}
	visit(root, root)
}

// packageImports returns the imports of the package in a directory of the module, without those of its tests.
func packageImports(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join("../..", dir, "*.go"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no Go files in %s: %v", dir, err)
	}

	var paths []string
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") {
			paths = append(paths, imports(t, file)...)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// imports returns the imports of a file, regardless of its build constraints.
func imports(t *testing.T, path string) []string {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	var paths []string
	for _, s := range f.Imports {
		p, err := strconv.Unquote(s.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, p)
	}
	return paths
}
