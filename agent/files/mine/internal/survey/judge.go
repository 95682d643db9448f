package survey

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Verdict says what to tell the user about a path that a task looked for but the snapshot lacks. An
// Advisable path can be suggested for -image-in, while a Private one may contain secrets.
type Verdict int

// The verdicts.
const (
	Unmentioned Verdict = iota // it doesn't exist here either, or shouldn't be suggested, like a cache or a key
	Advisable
	Private
)

// Judge decides the Verdict for paths that a snapshot lacks. It never opens a file or lists a
// directory.
type Judge struct {
	choice *choice
	never  []string // paths that are never suggested, nor is anything below them
	wide   []string // directories shared by many programs, whose strict modes don't imply secrets
}

// stateDirs hold the state of a running host, or data that can be regenerated.
var stateDirs = []string{"/run", "/var/run", "/var/lock", "/var/log", "/var/cache", "/var/mail", "/var/spool", "/var/tmp"}

// traceName matches the names of caches and history files, and names that suggest a secret.
var traceName = text.MustCompile(`(?i)^(_*py|\.?c)?cache_*$|[._-]caches?$|^\..*hist(ory)?$|^history$|^\.(lesshst|viminfo|wget-hsts|npm|Xauthority)$|` +
	`(^|[._-])(credentials?|secrets?|token|passwords?|keys?)($|[._-])|^(\.boto|\.s3cfg|\.kaggle|rclone|sops|gh|gcloud)$`)

// mixedNames are settings files that affect results, but often contain a password too.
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

// Of returns the verdict for a clean, absolute path. For a link, it also checks the target, which
// would be uploaded with it.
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
	if _, err := os.Lstat(filepath.Join(real, "credentials")); err == nil { // it would be uploaded with its directory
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

// isMixedSetting reports whether path is an existing file in the user's home directory whose name
// is in mixedNames.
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

// NamesListed reports whether to tell the user that a task listed dir, which the snapshot contains
// only in part.
func (j *Judge) NamesListed(dir string) bool {
	isWideInHome := j.isWide(dir) && filename.Within(dir, j.choice.home) && !j.isNever(dir)
	return isWideInHome || j.Of(dir) != Unmentioned
}

func (j *Judge) isNever(path string) bool {
	// Ignore an entry that contains the home directory, or it would rule out all of the user's
	// files.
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
