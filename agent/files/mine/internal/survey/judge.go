package survey

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Verdict says how a user is told of a path that a snapshot lacks.
type Verdict int

// The verdicts.
const (
	Unmentioned Verdict = iota // it is missing here too, or must not travel
	Advisable
	Private
)

// Judge gives verdicts. It opens no file and lists no directory.
type Judge struct {
	choice *choice
	never  []string // with all below them
	wide   []string // they have the files of many programs, and are often closed to others for that reason alone
}

// stateDirs describe a running host, or are made again.
var stateDirs = []string{"/run", "/var/run", "/var/lock", "/var/log", "/var/cache", "/var/mail", "/var/spool", "/var/tmp"}

// traceName matches caches and histories, and the names that say that they hold a secret.
var traceName = text.MustCompile(`(?i)^(_*py|\.?c)?cache_*$|[._-]caches?$|^\..*hist(ory)?$|^history$|^\.(lesshst|viminfo|wget-hsts|npm|Xauthority)$|` +
	`(^|[._-])(credentials?|secrets?|token|passwords?|keys?)($|[._-])|^(\.boto|\.s3cfg|\.kaggle|rclone|sops|gh|gcloud)$`)

// mixedNames are settings that change results, and that often have a password too.
var mixedNames = []string{".Renviron", "pip.conf", "uv.toml", ".condarc", ".mambarc", ".npmrc", ".yarnrc", ".yarnrc.yml"}

// NewJudge returns a Judge for the environment of a user. excluded has the absolute paths of -image-exclude.
func NewJudge(getenv func(string) string, excluded []string) *Judge {
	c := &choice{Wish: &Wish{Env: map[string]string{}}, home: realPath(getenv("HOME"))}
	inHome := func(variable, usual string) string {
		c.Env[variable] = getenv(variable)
		return cmp.Or(getenv(variable), filepath.Join(c.home, usual))
	}

	wide := []string{c.home, filepath.Join(c.home, ".local"), inHome("XDG_CONFIG_HOME", ".config"), inHome("XDG_DATA_HOME", ".local/share"), "/tmp", "/var/lib"}
	never := []string{inHome("XDG_CACHE_HOME", ".cache"), inHome("XDG_STATE_HOME", ".local/state")}
	return &Judge{choice: c, wide: withRealPaths(wide), never: withRealPaths(slices.Concat(never, excluded, stateDirs, c.privatePaths()))}
}

func withRealPaths(paths []string) []string {
	for _, path := range paths {
		if real := realPath(path); real != "" && real != path {
			paths = append(paths, real)
		}
	}
	return paths
}

// Of returns the verdict for a clean absolute path. That of a link depends on its target too, which would travel with it.
func (j *Judge) Of(path string) Verdict {
	if j.isMixedSetting(path) {
		return Private
	}
	if j.mustStay(path) {
		return Unmentioned
	}

	real := realPath(path)
	info, err := os.Lstat(real)
	if err != nil {
		return Unmentioned
	}

	isSpecial := !info.IsDir() && !info.Mode().IsRegular()
	if isSpecial || j.mustStay(real) || j.choice.isOfAgent(real) {
		return Unmentioned
	}

	verdict := Advisable
	if _, err := os.Lstat(filepath.Join(real, "credentials")); err == nil { // it would travel with its directory
		verdict = Private
	}

	for at := real; !j.isWide(at); at = filepath.Dir(at) {
		if _, err := os.Lstat(filepath.Join(at, "CACHEDIR.TAG")); err == nil {
			return Unmentioned
		}
		if info, err := os.Lstat(at); err != nil || !isPublic(info.Mode()) {
			verdict = Private
		}
	}
	return verdict
}

// isMixedSetting reports whether the user's home has a file of mixedNames at a path.
func (j *Judge) isMixedSetting(path string) bool {
	if !slices.Contains(mixedNames, filepath.Base(path)) {
		return false
	}
	if !filename.Within(path, j.choice.home) || j.isNever(path) {
		return false
	}
	return realPath(path) != ""
}

func (j *Judge) isWide(path string) bool {
	return path == filepath.Dir(path) || slices.ContainsFunc(j.wide, func(dir string) bool { return filename.Within(dir, path) })
}

// NamesListed reports whether the user is told of a directory that a task has listed.
func (j *Judge) NamesListed(dir string) bool {
	isWideInHome := j.isWide(dir) && filename.Within(dir, j.choice.home) && !j.isNever(dir)
	return isWideInHome || j.Of(dir) != Unmentioned
}

func (j *Judge) isNever(path string) bool {
	// The home directory itself may lie in such a place.
	return slices.ContainsFunc(j.never, func(dir string) bool { return filename.Within(path, dir) && !filename.Within(j.choice.home, dir) })
}

func (j *Judge) mustStay(path string) bool {
	isOfRunningHost := isVolatile(path) && !filename.Within(path, j.choice.home)
	if j.isWide(path) || isOfRunningHost || j.isNever(path) {
		return true
	}

	for at := path; !j.isWide(at); at = filepath.Dir(at) {
		if isCredential(at) || traceName.MatchString(filepath.Base(at)) {
			return true
		}
	}
	return false
}
