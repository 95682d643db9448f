package survey

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// credentialNames are the names of files and directories that may contain passwords or keys,
// wherever they are.
var credentialNames = []string{
	".netrc", "netrc", ".env", ".envrc", "master.key", ".pgpass", ".my.cnf", ".git-credentials", ".git",
	"pip.conf", ".pypirc", "uv.toml", ".condarc", "condarc", ".mambarc", ".Renviron",
	".npmrc", "npmrc", ".yarnrc", ".yarnrc.yml", "credentials.toml",
	".ssh", "id_rsa", "id_ecdsa", "id_ed25519", ".gnupg", ".aws", ".azure", ".docker", ".kube",
}

// credentialEndings are path suffixes for credential files whose names alone are too generic.
var credentialEndings = []string{"/.cargo/credentials", "gem/credentials", "/conda-meta/state", "/.m2/settings.xml"}

// hostFiles contain credentials, or describe this particular host. The sandbox provides the ones
// that a task needs.
var hostFiles = []string{
	"/etc/apt/apt.conf", "/etc/apt/apt.conf.d", "/etc/apt/auth.conf", "/etc/apt/auth.conf.d", "/etc/environment", "/etc/gitconfig",
	"/etc/ssl/private", "/etc/shadow", "/etc/shadow-", "/etc/gshadow", "/etc/gshadow-", "/etc/rancher", "/etc/kubernetes",
	"/etc/adjtime", "/etc/hostname", "/etc/hosts", "/etc/ld.so.preload", "/etc/machine-id", "/etc/resolv.conf",
}

// isCredential reports whether path is a well-known credentials file.
func isCredential(path string) bool {
	hasEnding := func(ending string) bool { return strings.HasSuffix(path, ending) }
	name := filepath.Base(path)
	return slices.Contains(credentialNames, name) || strings.HasPrefix(name, ".env.") || slices.ContainsFunc(credentialEndings, hasEnding)
}

// privatePaths returns the paths that scans skip by default.
func (c *choice) privatePaths() []string { return slices.Concat(hostFiles, c.agentDirs()) }

// agentDirs returns the default directories in which scagent keeps its state, settings and caches.
func (c *choice) agentDirs() []string {
	inHome := func(variable, usual string) string {
		return filepath.Join(cmp.Or(c.Env[variable], filepath.Join(c.home, usual)), "scagent")
	}
	return []string{
		"/etc/scagent", "/var/lib/scagent", "/run/scagent",
		inHome("XDG_STATE_HOME", ".local/state"), inHome("XDG_CONFIG_HOME", ".config"), inHome("XDG_CACHE_HOME", ".cache"),
	}
}

func (c *choice) isOfAgent(path string) bool {
	for at := path; at != "/"; at = filepath.Dir(at) {
		if exists(at, stateMark) && exists(at, "boot") {
			return true
		}
	}
	return slices.ContainsFunc(slices.Concat(c.Private, c.agentDirs()), func(dir string) bool { return filename.Within(path, realPath(dir)) })
}

// stateMark is the name of the key file that identifies an agent's state directory.
const stateMark = "node.key"

// isStateDir recognizes the state directory of an agent by its entries.
func isStateDir(entries []fs.FileInfo) bool {
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(e fs.FileInfo) bool { return e.Name() == name })
	}
	return has(stateMark) && has("boot")
}

// isPublic reports whether mode lets all users read a file, or list and enter a directory. It
// doesn't consider parent directories.
func isPublic(mode fs.FileMode) bool {
	if mode.IsDir() {
		return mode&0o005 == 0o005
	}
	return mode&0o004 != 0
}

// addPublicFile includes a regular file if all users can read it and it isn't a credentials file. A
// file directly in the home directory qualifies even if other users can't enter that directory.
func (c *choice) addPublicFile(path string) {
	real := realPath(path)
	if info, err := os.Lstat(real); err != nil || !info.Mode().IsRegular() || filename.Within(real, "/run") || filename.Within(real, "/tmp") {
		return
	}

	for at := real; at != "/"; at = filepath.Dir(at) {
		info, err := os.Lstat(at)
		isClosed := err != nil || !isPublic(info.Mode()) || c.skipped[at]
		isOwnHome := at == c.home && filepath.Dir(path) == at
		if isClosed && !isOwnHome || isCredential(at) {
			return
		}
	}

	if real = c.trace(path); real != "" {
		c.singles[real] = true
	}
}
