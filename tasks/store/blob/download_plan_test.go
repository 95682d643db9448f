package blob

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks/store/filetree"
)

const listedFiles, listedFileBytes = 100, 10_000

// packedDir returns a tree whose contents do not depend on the name of its directory.
func packedDir(dir string) []byte {
	var packed bytes.Buffer
	w := filetree.NewWriter(&packed)
	noise := rand.NewChaCha8([32]byte{})

	for i := range listedFiles {
		content := make([]byte, listedFileBytes)
		noise.Read(content)
		w.Bytes(&filetree.Entry{Name: fmt.Sprint(dir, "/", i), Mode: 0o644}, content)
	}
	w.Close()
	return packed.Bytes()
}

// fetchIn is fetch for a member of a family.
func (l *meteredLink) fetchIn(t *testing.T, to *Store, k Kin, b []byte) (path string) {
	t.Helper()
	hash := mustPut(t, l.from, b)
	l.reset()

	h, err := to.Fetch(t.Context(), requestIn(k, &http.Client{Transport: l}, "http://host"+Path+hash, hash, int64(len(b))))
	if err != nil {
		t.Fatalf("Fetch = %v", err)
	}
	defer h.Close()

	if got, err := io.ReadAll(h); err != nil || !bytes.Equal(got, b) {
		t.Fatalf("Fetch returned other data: %d bytes, %v", len(got), err)
	}
	return h.Name()
}

func TestFamilyOutlastsARestart(t *testing.T) {
	inBubble(t, func(t *testing.T, l *meteredLink) {
		dir := t.TempDir() + "/blobs"
		s := openWithChunks(t, dir)
		l.fetchIn(t, s, Kin{OnAnyLink: true, Family: "a"}, packedDir("old"))
		s.Close()

		l.fetchIn(t, openWithChunks(t, dir), Kin{OnAnyLink: true, Family: "a"}, packedDir("new"))
		l.wantRequests(t, listingPath)
		l.wantBytes(t, 0, 100*listedFiles)
	})
}

func TestTreeTravelsWholeWithoutUsableRelatives(t *testing.T) {
	for name, prepare := range map[string]func(l *meteredLink, k *Kin, earlier string){
		"another family": func(_ *meteredLink, k *Kin, _ string) { k.Family = "b" },
		"older sender":   func(l *meteredLink, _ *Kin, _ string) { l.isOld = true },
		"deleted base":   func(_ *meteredLink, _ *Kin, earlier string) { os.Remove(earlier) },
		"wrong listing": func(l *meteredLink, _ *Kin, _ string) {
			l.alter = func(ending string, body []byte) {
				if ending == listingPath {
					copy(body[bytes.Index(body, []byte("new/")):], "bad/")
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, l *meteredLink) {
				s := mustOpen(t, t.TempDir()+"/blobs")
				s.families = loadFamilies(s.dir + familiesFile)

				k := Kin{OnAnyLink: true, Family: "a"}
				earlier := l.fetchIn(t, s, k, packedDir("old"))
				prepare(l, &k, earlier)

				l.fetchIn(t, s, k, packedDir("new"))
				l.wantBytes(t, listedFiles*listedFileBytes, 2*listedFiles*listedFileBytes)
			})
		})
	}
}

func TestLargeFileIsListedOnlyIfItsSamplesMatch(t *testing.T) {
	randomFile := func(seed byte) []byte {
		b := make([]byte, minSampledBytes)
		rand.NewChaCha8([32]byte{seed}).Read(b)
		return b
	}

	for name, c := range map[string]struct {
		next []byte
		want []string
	}{
		"edited":    {edited(randomFile(1), "more"), []string{outlinePath, fileChunksPath, rangesPath}},
		"unrelated": {randomFile(2), []string{outlinePath}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, l *meteredLink) {
				l.speed = 100e6
				s := mustOpen(t, t.TempDir()+"/blobs")
				s.families = loadFamilies(s.dir + familiesFile)

				k := Kin{OnAnyLink: true, Family: "a", Name: "model"}
				l.fetchIn(t, s, k, randomFile(1))
				l.fetchIn(t, s, k, c.next)
				l.wantRequests(t, c.want...)
			})
		})
	}
}

func inBubble(t *testing.T, test func(*testing.T, *meteredLink)) {
	synctest.Test(t, func(t *testing.T) { test(t, newMeteredLink(t)) })
}
