package workdir

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
)

// FuzzInputList checks that the readable records of a list survive a round trip.
func FuzzInputList(f *testing.F) {
	f.Add([]byte("420 3 00ff a name\n\x00damaged\x00"))
	list := filepath.Join(f.TempDir(), "list")

	f.Fuzz(func(t *testing.T, b []byte) {
		if err := os.WriteFile(list, b, 0o600); err != nil {
			t.Fatal(err)
		}
		want := readInputList(list)

		if err := writeInputList(list, want); err != nil {
			t.Fatal(err)
		}
		if got := readInputList(list); !maps.Equal(got, want) {
			t.Errorf("%v came back as %v", want, got)
		}
	})
}
