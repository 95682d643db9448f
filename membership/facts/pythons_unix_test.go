//go:build unix

package facts

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestPythonsAreKnownOnlyByTheirNames(t *testing.T) {
	for target, want := range map[string][]string{"python3.12": {"3.9", "3.12"}, "shim": nil} {
		bin := t.TempDir()
		t.Setenv("PATH", bin)

		outside := filepath.Join(t.TempDir(), target)
		for _, program := range []string{outside, filepath.Join(bin, "python3.9")} {
			if err := os.WriteFile(program, nil, 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Symlink(outside, filepath.Join(bin, "python3")); err != nil {
			t.Fatal(err)
		}

		if got := Pythons(); !slices.Equal(got, want) {
			t.Errorf("with python3 linked to %s, Pythons = %q, want %q", target, got, want)
		}
	}
}
