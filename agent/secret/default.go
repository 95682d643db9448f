package secret

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"syscall"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// These are environment variables.
const (
	OpenVariable = "SCAGENT_OPEN"        // asks for a pool without a secret
	FileVariable = "SCAGENT_SECRET_FILE" // names the secret file

	// PoolVariable names the secret file of the worker that runs this process as a task. It takes the
	// place of the default secret, except for commands that create or replace one.
	PoolVariable = "SCAGENT_POOL_SECRET_FILE"
)

// ErrNoPlace means that the default secret is missing, and can't be created in any of its places.
var ErrNoPlace = errors.New("can't create a secret")

// Openness says how strongly the user has asked for a pool without a secret.
type Openness int

const (
	Closed       Openness = iota
	PreferOpen            // by OpenVariable: a secret that isn't replaceable wins
	InsistOnOpen          // by a flag or a setting: a secret that isn't replaceable is an error
)

// OpennessOfVariable reads OpenVariable.
func OpennessOfVariable(getenv func(string) string) (Openness, error) {
	text := getenv(OpenVariable)
	isOpen, err := strconv.ParseBool(cmp.Or(text, "false"))
	if err != nil {
		return Closed, fmt.Errorf("invalid %s %q: expected true or false", OpenVariable, phrase.Shorten(text, 40))
	}

	if isOpen {
		return PreferOpen, nil
	}
	return Closed, nil
}

// Source says where an agent or a command gets its secret. Only Env is required.
type Source struct {
	Env *home.Env
	// File is the file that the user has named. Default: $SCAGENT_SECRET_FILE, or else the default
	// secret. A named file is created only with IsInvited.
	File string
	// NewFile replaces all places of the default secret.
	NewFile string
	// StateDir is the agent's state directory, if it isn't one of the numbered ones. It is the last
	// place for the default secret.
	StateDir string
	Open     Openness
	// IsInvited says that the user has given a code, which will bring a secret. A missing one is then
	// no error, and Ensure creates a replaceable secret for the meantime.
	IsInvited bool
}

// SourceOf returns the Source of a command. file is the value of its -secret-file.
func SourceOf(file string, getenv func(string) string) *Source {
	env := home.OSEnv()
	env.Getenv = getenv
	return &Source{Env: env, File: file}
}

// ConfigDir returns scagent's directory among the user's configuration: /etc/scagent for root, and
// $XDG_CONFIG_HOME/scagent or ~/.config/scagent for others. It returns "" if there is no home.
func ConfigDir(env *home.Env) string {
	switch {
	case env.UID == 0:
		return env.Root + "/etc/scagent"
	case env.Getenv("XDG_CONFIG_HOME") != "":
		return filepath.Join(env.Getenv("XDG_CONFIG_HOME"), "scagent")
	case env.Getenv("HOME") != "":
		return filepath.Join(env.Getenv("HOME"), ".config", "scagent")
	}
	return ""
}

// Places returns the paths at which the default secret can be, the preferred one first.
func (s *Source) Places() (paths []string) {
	if s.NewFile != "" {
		return []string{s.NewFile}
	}

	add := func(dir, name string) {
		if dir != "" {
			paths = append(paths, filepath.Join(dir, name))
		}
	}

	// On Windows only some shells set HOME, so a secret below it would give a user two pools.
	if local := s.Env.Getenv("LOCALAPPDATA"); runtime.GOOS == "windows" && local != "" {
		add(filepath.Join(local, "scagent"), "secret")
	}
	add(ConfigDir(s.Env), "secret")
	add(s.Env.StateBase(), "secret")
	add(s.StateDir, "default-secret")
	return paths
}

// Named returns the file that the user has named, or "".
func (s *Source) Named() string {
	if s.File != "" || s.NewFile != "" {
		return s.File
	}
	return s.Env.Getenv(FileVariable)
}

// IsDefault reports whether path is one of the places of the default secret.
func (s *Source) IsDefault(path string) bool {
	return slices.ContainsFunc(s.Places(), func(place string) bool { return Absolute(place) == Absolute(path) })
}

// Find returns the named file, or else the default secret, or "" if that doesn't exist. It ignores
// s.Open. The result may be a file that Load can't read.
func (s *Source) Find() string {
	if named := s.Named(); named != "" {
		return named
	}

	// A default secret that we can't examine counts as present, so that a broken mount doesn't
	// silently give this host another pool. The later places may belong to other users.
	for i, path := range s.Places() {
		_, err := os.Lstat(path)
		isAbsent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || i > 0 && errors.Is(err, fs.ErrPermission)
		if !isAbsent {
			return path
		}
	}
	return ""
}

// Choose decides between a secret and an open pool, and creates nothing. If it returns neither a
// file nor isOpen, Ensure would create the default secret.
func (s *Source) Choose() (file string, isOpen bool, err error) {
	hasNoPreference := s.Named() == "" && s.NewFile == "" && s.Open == Closed
	if ofPool := s.Env.Getenv(PoolVariable); ofPool != "" && hasNoPreference {
		return ofPool, false, nil
	}

	file = s.Find()
	isIgnorable := file == "" || s.IsDefault(file) && IsReplaceable(file)

	switch {
	case s.Open == InsistOnOpen && isIgnorable:
		return "", true, nil
	case s.Open == InsistOnOpen:
		return "", false, fmt.Errorf("-open and -insecure can't be used with the secret in %s, which other hosts may have"+
			"; hint: remove the option, or leave that pool for good by moving the file away", file)
	case s.IsInvited && isMissing(file):
		return "", false, nil
	case file == "":
		if err := s.checkNotLost(); err != nil {
			return "", false, err
		}
	}

	if s.Open == PreferOpen && isIgnorable {
		return "", true, nil
	}
	return file, false, nil
}

// isMissing reports whether a result of Find is no existing file.
func isMissing(file string) bool {
	_, err := os.Lstat(file)
	return file == "" || errors.Is(err, fs.ErrNotExist)
}

// Ensure returns the secret file to use, or "" for an open pool. If the default secret is missing,
// it creates a replaceable one.
func (s *Source) Ensure() (string, error) {
	file, isOpen, err := s.Choose()
	if err != nil || isOpen || file != "" {
		return file, err
	}

	if file, err = s.Destination(); err != nil {
		return "", err
	}
	if err := Create(file); err != nil {
		return "", fmt.Errorf("%w in %s: %w; hint: free some space there if the disk is full, or name an existing secret with -secret-file", ErrNoPlace, file, home.Cause(err))
	}
	return file, nil
}

// Destination returns the file to which a new secret belongs: the result of Find, or else the first
// place that this user can write to. It creates the directory of that place.
func (s *Source) Destination() (string, error) {
	if file := s.Find(); file != "" {
		return file, nil
	}

	cause := errors.New("HOME isn't set")
	for i, path := range s.Places() {
		err := s.checkWritable(filepath.Dir(path))
		if err == nil {
			return path, nil
		}
		if i == 0 {
			cause = fmt.Errorf("%s: %w", filepath.Dir(path), home.Cause(err))
		}
	}
	return "", fmt.Errorf("%w: %w; hint: set XDG_CONFIG_HOME to a writable directory, or name a secret with SCAGENT_SECRET_FILE", ErrNoPlace, cause)
}

// checkWritable creates dir if necessary, and returns an error if no file can be created in it.
func (s *Source) checkWritable(dir string) error {
	mode := fs.FileMode(0o700)
	if s.Env.UID == 0 {
		mode = 0o711 // tasks of other users may have to pass through it to their work directories
	}
	if err := home.MakeDirs(dir, mode); err != nil {
		return err
	}

	f, err := os.CreateTemp(dir, ".new-")
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// sharedRecord is the file in a state directory that contains the path of the agent's secret, as
// long as other hosts may have that secret.
const sharedRecord = "shared-secret"

// RecordShared records in a state directory that its agent shares the secret in file with other
// hosts, or that it shares none if file is "". If a default secret with such a record goes missing,
// as when a home isn't mounted, no new one is created in its place.
func RecordShared(stateDir, file string) error {
	path := filepath.Join(stateDir, sharedRecord)
	switch {
	case file == "":
		return os.RemoveAll(path)
	case readShared(stateDir) == Absolute(file):
		return nil
	}
	return home.WriteFile(path, []byte(Absolute(file)), 0o600)
}

func readShared(stateDir string) string {
	b, _, _ := home.ReadFile(filepath.Join(stateDir, sharedRecord), maxFileBytes) // missing unless the secret is shared
	return string(b)
}

// checkNotLost returns an error if an agent has shared the default secret, which is now missing.
func (s *Source) checkNotLost() error {
	for _, dir := range s.stateDirs() {
		if file := readShared(dir); file != "" && s.IsDefault(file) {
			return fmt.Errorf("the secret of this host's pool is missing from %s; hint: restore the file, or get it again with: scagent join -code CODE"+
				"; hint: to start a new pool instead, run: scagent secret new", file)
		}
	}
	return nil
}

func (s *Source) stateDirs() []string {
	if s.StateDir == "" {
		return s.Env.StateDirs()
	}
	return append(s.Env.StateDirs(), s.StateDir)
}

// HasKeepers reports whether an agent on this host knows keepers in the pool of the secret in file.
func (s *Source) HasKeepers(file string) bool {
	chain, err := Load(file)
	if err != nil {
		return false
	}

	return slices.ContainsFunc(s.stateDirs(), func(dir string) bool {
		var known struct{ Secrets []string }
		return home.ReadJSON(filepath.Join(dir, home.KeepersFile), &known) && slices.Contains(known.Secrets, chain.Current().Cluster())
	})
}

// Create writes a new, replaceable secret to path, unless that file exists. It gives the file its
// name with link(2), so that hosts which race on a shared home all get the same secret.
func Create(path string) error {
	dir := filepath.Dir(path)
	temp, err := os.CreateTemp(dir, ".new-")
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name())

	_, err = temp.Write(append([]byte(replaceableLine), Chain{{Secret: New()}}.Text()...))
	if err := errors.Join(err, temp.Sync(), temp.Close()); err != nil {
		return err
	}

	if err := os.Link(temp.Name(), path); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return fsutil.SyncDir(dir)
}

// Absolute returns path as an absolute path, if possible.
func Absolute(path string) string {
	abs, err := filepath.Abs(path)
	if err != nil { // the current directory has been removed
		return path
	}
	return abs
}
