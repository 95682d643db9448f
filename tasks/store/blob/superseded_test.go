package blob

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks/store/versions"
)

func TestDropSupersededKeepsBlobsInUse(t *testing.T) {
	old := []byte("old")
	for name, c := range map[string]struct {
		use   func(s *Store, dir string) error
		stays bool
	}{
		"unused": {func(*Store, string) error { return nil }, false},
		"held":   {func(s *Store, _ string) error { return s.Hold(sum(old)) }, true},
		"put for a job that isn't submitted yet": {func(s *Store, _ string) error {
			_, err := s.PutAgain(sum(old))
			return err
		}, true},
		"temporary file": {func(s *Store, dir string) error {
			path := filepath.Join(dir, "temp")
			os.WriteFile(path, old, 0o600) // Temp.Keep fails too
			_, _, err := s.Temp.Keep(s.ctx, path)
			return err
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				s, err := openWithCache(filepath.Join(dir, "blobs"), 1<<20)
				if err != nil {
					t.Fatal(err)
				}
				defer s.Close()
				s.loadBases(CachedBases)

				runJob := func(input []byte) {
					hash, size, err := s.Put(t.Context(), bytes.NewReader(input), 100, PutOptions{Keep: Retained})
					if err != nil {
						t.Fatal(err)
					}

					j := versions.Job{Project: "p", SentAt: time.Now(), Began: time.Now(), Bytes: size, Inputs: []string{hash}}
					s.Cache.NoteVersion(j)
					s.Cache.EndUploads(j.Inputs)
					s.Cache.DropSuperseded(j)
				}

				runJob(old)
				if err := c.use(s, dir); err != nil {
					t.Fatal(err)
				}
				time.Sleep(FreshTime + time.Second)
				runJob([]byte("new"))

				if got := s.Has(sum(old)); got != c.stays {
					t.Errorf("Has(the old version) = %v, want %v", got, c.stays)
				}
			})
		})
	}
}
