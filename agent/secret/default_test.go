package secret

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/scagent/scagent/agent/home"
)

// newSource returns the Source of a user with an empty home.
func newSource(t *testing.T) (s *Source, vars map[string]string) {
	dir := t.TempDir()
	vars = map[string]string{"HOME": dir, "LOCALAPPDATA": dir}
	return &Source{Env: &home.Env{UID: 1000, Getenv: func(name string) string { return vars[name] }}}, vars
}

func ensure(t *testing.T, s *Source) string {
	t.Helper()
	file, err := s.Ensure()
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func mustLoad(t *testing.T, file string) Chain {
	t.Helper()
	c, err := Load(file)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestRacingHostsCreateOneSecret(t *testing.T) {
	s, _ := newSource(t)
	if file, isOpen, err := s.Choose(); file != "" || isOpen || err != nil || s.Find() != "" {
		t.Fatalf("Choose = %q, %v, %v; want nothing, and no new file", file, isOpen, err)
	}

	chains := make([]Chain, 16)
	var wg sync.WaitGroup
	for i := range chains {
		wg.Go(func() {
			file, _ := s.Ensure()
			chains[i], _ = Load(file)
		})
	}
	wg.Wait()

	file := s.Places()[0]
	for i, c := range chains {
		if !c.Equal(mustLoad(t, file)) {
			t.Errorf("host %d has got %v", i, c)
		}
	}
	if entries, _ := os.ReadDir(filepath.Dir(file)); len(entries) != 1 || !IsReplaceable(file) || !IsUnasked(file) {
		t.Errorf("the directory has %v, want one replaceable secret", entries)
	}
}

func TestSecretWithoutWritableHomeIsKeptWithState(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows keeps the secret and the state in one directory")
	}
	s, vars := newSource(t)
	volume := vars["HOME"]
	vars["HOME"] = os.DevNull

	if _, err := s.Ensure(); !errors.Is(err, ErrNoPlace) {
		t.Errorf("without any place: %v, want ErrNoPlace", err)
	}

	s.StateDir = filepath.Join(volume, "own")
	if file := ensure(t, s); filepath.Dir(file) != s.StateDir {
		t.Errorf("with only a state directory, the secret is in %s", file)
	}

	s.StateDir = ""
	vars["XDG_STATE_HOME"] = volume
	if file, want := ensure(t, s), filepath.Join(volume, "scagent", "secret"); file != want || s.Find() != want {
		t.Errorf("the secret is in %s, want %s", file, want)
	}
}

func TestOpenPoolIgnoresOnlyReplaceableDefault(t *testing.T) {
	const open, secured, refused = "open", "secured", "refused"

	for name, c := range map[string]struct {
		prepare            func(t *testing.T, s *Source)
		byVariable, byFlag string
	}{
		"no secret":                {func(*testing.T, *Source) {}, open, open},
		"replaceable":              {func(t *testing.T, s *Source) { ensure(t, s) }, open, open},
		"replaceable, by its name": {func(t *testing.T, s *Source) { s.File = ensure(t, s) }, open, open},
		"shared":                   {func(t *testing.T, s *Source) { MarkShared(ensure(t, s)) }, secured, refused},
		"asked for":                {func(t *testing.T, s *Source) { Replace(ensure(t, s), Chain{{Secret: New()}}, false) }, secured, refused},
		"named copy": {func(t *testing.T, s *Source) {
			s.File = filepath.Join(t.TempDir(), "copy")
			Create(s.File)
		}, secured, refused},
		"named and missing": {func(t *testing.T, s *Source) { s.File = filepath.Join(t.TempDir(), "none") }, secured, refused},
		"shared and lost": {func(t *testing.T, s *Source) {
			s.StateDir = t.TempDir()
			RecordShared(s.StateDir, s.Places()[0])
		}, refused, open},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := newSource(t)
			c.prepare(t, s)

			for openness, want := range map[Openness]string{PreferOpen: c.byVariable, InsistOnOpen: c.byFlag} {
				s.Open = openness
				file, err := s.Ensure()

				got := secured
				if err != nil {
					got = refused
				} else if file == "" {
					got = open
				}
				if got != want {
					t.Errorf("with openness %d: %s (%v), want %s", openness, got, err, want)
				}
			}
		})
	}
}

func TestLostSharedSecretIsNotReplacedUnasked(t *testing.T) {
	s, _ := newSource(t)
	s.StateDir = t.TempDir()
	if err := RecordShared(s.StateDir, s.Places()[0]); err != nil {
		t.Fatal(err)
	}

	if _, err := s.Ensure(); err == nil || !strings.Contains(err.Error(), "is missing") || s.Find() != "" {
		t.Errorf("Ensure = %v, want an error and no file", err)
	}
}

func TestInvitedHostNeedsNoSecret(t *testing.T) {
	s, _ := newSource(t)
	s.StateDir = t.TempDir()
	file := ensure(t, s)
	if err := errors.Join(RecordShared(s.StateDir, file), os.Remove(file)); err != nil {
		t.Fatal(err)
	}

	s.IsInvited = true
	if got := ensure(t, s); got != file || !IsReplaceable(file) {
		t.Errorf("Ensure = %q, want a replaceable secret in %s", got, file)
	}

	s.File = filepath.Join(t.TempDir(), "named")
	if got := ensure(t, s); got != s.File || !IsReplaceable(s.File) {
		t.Errorf("Ensure = %q, want a replaceable secret in %s", got, s.File)
	}
}

func TestOnlyReplaceableSecretIsReplaced(t *testing.T) {
	s, _ := newSource(t)
	file := ensure(t, s)
	first, second := mustLoad(t, file), Chain{{Secret: New()}}

	if err := Replace(file, second, false); err != nil {
		t.Fatal(err)
	}
	if !mustLoad(t, file).Equal(second) || !mustLoad(t, file+OldSuffix).Equal(first) || IsUnasked(file) {
		t.Error("want the new secret, which was asked for, and the old one beside it")
	}

	if err := Replace(file, first, true); !errors.Is(err, ErrShared) || !mustLoad(t, file).Equal(second) || IsUnasked(file) {
		t.Errorf("a second Replace = %v, want ErrShared and no change", err)
	}
}

// Either the secret reaches a guest and stays, or it is replaced before anybody gets it.
func TestSharingAndReplacingExcludeEachOther(t *testing.T) {
	for range 20 {
		s, _ := newSource(t)
		file := ensure(t, s)

		var shared Chain
		var wg sync.WaitGroup
		wg.Go(func() { shared, _ = MarkShared(file) })
		wg.Go(func() { Replace(file, Chain{{Secret: New()}}, true) })
		wg.Wait()

		if !shared.Equal(mustLoad(t, file)) || !IsUnasked(file) || IsReplaceable(file) {
			t.Fatalf("%v was shared, but the file has %v", shared, mustLoad(t, file))
		}
	}
}

func TestSecretOfTasksPoolYieldsToAnyChoice(t *testing.T) {
	variables := map[string]string{"HOME": t.TempDir(), PoolVariable: "/of/pool"}
	env := &home.Env{UID: 1000, Root: t.TempDir(), Getenv: func(name string) string { return variables[name] }}

	for name, c := range map[string]struct {
		s    Source
		want string
	}{
		"no choice":    {Source{}, "/of/pool"},
		"a named file": {Source{File: "/named"}, "/named"},
		"SCAGENT_OPEN": {Source{Open: PreferOpen}, ""},
		"-open":        {Source{Open: InsistOnOpen}, ""},
	} {
		c.s.Env = env
		if got, err := c.s.Ensure(); got != c.want || err != nil {
			t.Errorf("%s: Ensure = %q, %v; want %q", name, got, err, c.want)
		}
	}
}
