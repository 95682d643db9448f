package survey

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/shebang"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// userLibraries are glob patterns, relative to the home directory, for the directories that
// interpreters search by default.
var userLibraries = []string{
	".local/lib/python*", "R/*-library", "perl5/lib", "perl5/bin", ".gem/ruby", ".local/share/gem", ".node_modules",
}

// sharedLibraryDirs are patterns below the home directory for the libraries of programs that were built with --prefix=$HOME/.local.
var sharedLibraryDirs = []string{".local/lib", ".local/lib64", ".local/lib/*-linux-*"}

// libraryVariables are environment variables that point to package directories or whole
// installations.
var libraryVariables = []string{
	"R_HOME", "R_LIBS", "R_LIBS_USER", "R_LIBS_SITE", "PERL5LIB", "GEM_HOME", "GEM_PATH", "NODE_PATH", "JAVA_HOME", "GOROOT",
}

// libraryDirs are the directories that an installation has next to its directory of programs.
var libraryDirs = []string{"lib", "lib64", "libexec"}

// manager describes a program such as rustup, which runs other programs that it keeps in its own
// directory.
type manager struct {
	variable string // the environment variable that sets that directory
	inHome   string // the default directory, relative to the home directory
}

var managers = map[string]manager{
	"rustup": {"RUSTUP_HOME", ".rustup"},
	"uv":     {"UV_PYTHON_INSTALL_DIR", ".local/share/uv/python"},
	"volta":  {"VOLTA_HOME", ".volta"},
}

// unneeded lists the directories of an installation that its programs don't need. Each key is an
// entry that identifies the kind of installation, and its values are glob patterns. Conda's
// environments are skipped because they are separate installations, and Rust's manuals because
// every job would have to scan their 50,000 files.
var unneeded = map[string][]string{
	"conda-meta": {"pkgs", "envs", "conda-bld"},
	"toolchains": {"downloads", "tmp", "toolchains/*/share/doc"},
	"shims":      {"cache", "downloads", "sources"},
}

// projectEnvironments are directories in a project that tools find without PATH. If the project
// excludes one, tasks still see it in the snapshot, but their changes to it are not downloaded.
var projectEnvironments = []string{".venv", "venv", "node_modules"}

var (
	venvHome     = text.MustCompile(`(?m)^home = ([^\r\n]+)`)
	sharedSuffix = text.MustCompile(`\.so(\.[0-9][^/]*)?$`)
	windowsDrive = text.MustCompile(`^/mnt/[a-z]/`) // WSL adds these to PATH
)

// addInstallations includes the programs that the user can run, and the files that they need.
func (c *choice) addInstallations() {
	for _, dir := range filepath.SplitList(c.Env["PATH"]) {
		if !windowsDrive.MatchString(dir) {
			c.addProgramDir(c.trace(dir))
		}
	}
	for _, program := range c.Programs {
		c.addProgram(program)
	}

	for _, name := range projectEnvironments {
		if dir := c.trace(filepath.Join(c.project, name)); isEnvironment(dir) {
			c.addInstallation(dir)
		}
	}
	c.addLibraries()
}

func (c *choice) addLibraries() {
	for _, pattern := range userLibraries {
		c.addMatches(c.home, pattern)
	}
	c.addMatches(c.Env["PYTHONUSERBASE"], "lib/python*")

	for _, name := range libraryVariables {
		for _, dir := range filepath.SplitList(c.Env[name]) {
			c.addLibrary(c.trace(dir))
		}
	}

	for _, pattern := range sharedLibraryDirs {
		for _, dir := range matchesIn(c.home, pattern) {
			c.addSharedLibraries(c.trace(dir))
		}
	}

	c.addSearchPath("LD_LIBRARY_PATH", programFiles)
	c.addSearchPath("PYTHONPATH", publicFiles) // it often points to the user's source code
}

func (c *choice) addLibrary(dir string) {
	c.libraries[dir] = c.addInstallation(dir)
}

// addSharedLibraries includes the shared libraries in dir, and the libraries that its links point
// to.
func (c *choice) addSharedLibraries(dir string) {
	if filename.Within(dir, c.project) {
		return
	}

	for _, path := range matchesIn(dir, "*.so*") {
		if !isSharedLibrary(path) {
			continue
		}

		c.addRoot(dir, sharedLibraries)
		if target := c.trace(path); isSharedLibrary(target) && !filename.Within(target, c.project) {
			c.singles[target] = true
		}
	}
}

func isSharedLibrary(path string) bool { return sharedSuffix.MatchString(path) }

func (c *choice) addSearchPath(variable string, r reach) {
	for _, dir := range filepath.SplitList(c.Env[variable]) {
		if dir = c.trace(dir); !filename.Within(dir, c.project) && !filename.Within(c.project, dir) {
			c.addRoot(dir, r)
		}
	}
}

func (c *choice) addMatches(dir, pattern string) {
	for _, match := range matchesIn(dir, pattern) {
		c.addLibrary(c.trace(match))
	}
}

// matchesIn returns the paths below dir that match a glob pattern. It returns nil if dir is empty
// or relative.
func matchesIn(dir, pattern string) (paths []string) {
	if !filepath.IsAbs(dir) {
		return nil
	}

	names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are constants, and valid
	for _, name := range names {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

// addProgramDir includes a directory from PATH, along with the installation that it belongs to, if
// any.
func (c *choice) addProgramDir(dir string) {
	if dir == "" || c.isTooWide(dir) {
		return
	}

	if taken := c.addInstallationOf(dir); !taken && !filename.Within(dir, c.project) {
		c.addRoot(dir, programFiles)
	}
	c.examinePrograms(dir)
}

// addInstallationOf includes the installation that a directory of programs belongs to, and reports
// whether it did. For a source tree, it includes only the public files in the program and library
// directories, and returns false.
func (c *choice) addInstallationOf(dir string) bool {
	top := installationOf(dir)
	if top == "" {
		return false
	}
	if !c.isSourceTree(top) {
		return c.addInstallation(top)
	}

	if c.mayBeInstallation(top) {
		for _, name := range append([]string{filepath.Base(dir)}, libraryDirs...) {
			c.addRoot(c.trace(filepath.Join(top, name)), publicFiles)
		}
	}
	return false
}

// isSourceTree reports whether a directory only looks like an installation. A source tree may have
// bin and lib directories too, but also contains the user's work.
func (c *choice) isSourceTree(dir string) bool {
	mayHaveWork := exists(dir, ".git") || filename.Within(c.workDir, dir)
	if !mayHaveWork {
		return false
	}

	isInstalled := isEnvironment(dir) || exists(dir, "shims")
	return !isInstalled
}

// addProgram includes a program with its installation or, if it has none, the program and its
// interpreter.
func (c *choice) addProgram(path string) {
	c.addEnvironmentsOnTheWay(path)

	path = c.trace(path)
	isFile := path != "" && !isDir(path)
	if !isFile {
		return
	}

	taken := c.addInstallationOf(filepath.Dir(path))
	if taken {
		return
	}
	if c.travelsAlready(path) {
		return
	}
	if !isProgram(path) {
		return
	}

	c.singles[path] = true
	c.addInterpreterOf(path)
}

// travelsAlready reports whether a file is already uploaded: by itself, with the project, or by the
// scan of a root.
func (c *choice) travelsAlready(path string) bool {
	return c.singles[path] || filename.Within(path, c.project) || c.reachAbove(path) != 0
}

func (c *choice) addInterpreterOf(script string) {
	if interpreter := shebang.Read(script).Path(); filepath.IsAbs(interpreter) {
		c.addProgram(interpreter)
	}
}

// addEnvironmentsOnTheWay follows the chain of symbolic links from path, and includes each
// environment that contains one of them. For example, a venv's python is a link to the real
// interpreter.
func (c *choice) addEnvironmentsOnTheWay(path string) {
	for range maxLinks {
		target, err := os.Readlink(path)
		if err != nil {
			return
		}

		dir := c.trace(filepath.Dir(path))
		above := filepath.Dir(dir)
		isInEnvironment := dir != "" && isEnvironment(above)
		if isInEnvironment {
			c.addInstallation(above)
		}

		if path = target; !filepath.IsAbs(target) {
			path = filepath.Join(dir, target)
		}
	}
}

func (c *choice) mayBeInstallation(dir string) bool {
	isShared := slices.Contains([]string{"/usr", "/usr/local", "/opt", "/var", "/tmp"}, dir)
	if isShared || c.isTooWide(dir) {
		return false
	}

	isOfProject := filename.Within(c.project, dir) || filename.Within(dir, c.project) && !isEnvironment(dir)
	return !isOfProject && isDir(dir)
}

// addInstallation includes dir as an installation, with all its files, and reports whether it
// qualifies as one. dir may be "".
func (c *choice) addInstallation(dir string) bool {
	if !c.mayBeInstallation(dir) {
		return false
	}
	if c.roots[dir] == allFiles {
		return true
	}

	c.roots[dir] = allFiles
	c.skipUnneeded(dir)

	if exists(dir, "shims") {
		c.managed[dir] = true
		c.addPublicFile(filepath.Join(c.home, ".tool-versions"))
	}
	c.addProgramDir(c.trace(venvHomeIn(filepath.Join(dir, "pyvenv.cfg"))))
	c.examinePrograms(filepath.Join(dir, "bin"))
	return true
}

func (c *choice) skipUnneeded(dir string) {
	for mark, patterns := range unneeded {
		if !exists(dir, mark) {
			continue
		}

		for _, pattern := range patterns {
			for _, match := range matchesIn(dir, pattern) {
				c.skipped[match] = true
			}
		}
	}
}

// installationOf returns the installation to which a directory of programs belongs, or "".
func installationOf(dir string) string {
	if above, _, found := strings.Cut(dir+"/", "/node_modules/"); found {
		isOfNodeRelease := strings.HasSuffix(above, "/lib") && exists(above, "../bin/node")
		if isOfNodeRelease {
			return filepath.Dir(above)
		}
		return filepath.Join(above, "node_modules")
	}

	parent, name := filepath.Dir(dir), filepath.Base(dir)
	isInstalled := name == "shims" || isEnvironment(parent)
	if isInstalled {
		return parent
	}

	hasLibraries := slices.ContainsFunc(libraryDirs, func(other string) bool { return other != name && exists(parent, other) })
	if isForPrograms(name) && hasLibraries {
		return parent
	}
	return ""
}

func isForPrograms(name string) bool { return strings.HasSuffix(name, "bin") || name == "libexec" }

// isEnvironment reports whether dir is a venv, a conda environment or a node_modules directory.
func isEnvironment(dir string) bool {
	if dir == "" {
		return false
	}
	return filepath.Base(dir) == "node_modules" || exists(dir, "pyvenv.cfg") || exists(dir, "conda-meta")
}

// examinePrograms includes the targets of the links in dir, and the interpreters of its scripts.
func (c *choice) examinePrograms(dir string) {
	if c.examined[dir] {
		return
	}
	c.examined[dir] = true

	isOfDistribution := c.reachAbove(dir) == publicFiles && !filename.Within(dir, "/usr/local")
	entries, _ := os.ReadDir(dir) // if this fails, the user can't list these programs either

	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		c.addManaged(e.Name())

		switch {
		case e.Type() == os.ModeSymlink:
			c.addProgram(path)
		case e.Type().IsRegular() && !isOfDistribution:
			c.addInterpreterOf(path)
		}
	}
}

// addManaged includes the directory in which program keeps its toolchains, if it is one of the
// known managers.
func (c *choice) addManaged(program string) {
	m, isManager := managers[program]
	if !isManager {
		return
	}

	dir := c.Env[m.variable]
	if dir == "" {
		dir = filepath.Join(c.home, m.inHome)
	}

	dir = c.trace(dir)
	c.managed[dir] = c.addInstallation(dir)
}

func isProgram(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
}

// venvHomeIn returns the directory of the Python that a pyvenv.cfg names, or "".
func venvHomeIn(file string) string {
	head, _ := shebang.ReadHead(file) // an unreadable file simply doesn't match
	if match := venvHome.FindSubmatch(head); match != nil {
		return string(match[1])
	}
	return ""
}
