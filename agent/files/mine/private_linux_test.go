package mine_test

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/snapshottest"
)

func closeDirs(t *testing.T, h *snapshottest.Host, names ...string) {
	for _, name := range names {
		must(t, os.MkdirAll(h.Root+"/"+name, 0o755))
		must(t, os.Chmod(h.Root+"/"+name, 0o700))
	}
}

func TestPrivateFilesOfAnInstallationStay(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Env["PATH"] = "$ROOT/sync/bin"
	h.Options.Include = []string{"$ROOT/sync/licence", "$ROOT/sync/closed/models"}
	closeDirs(t, h, "sync", "sync/tax", "sync/closed")

	var got []string
	h.Options.Withheld = func(paths []string) { got = paths }
	wantFiles(t, h,
		"sync/README 644 ",
		"sync/bin/tool 700 ",
		"sync/bin/link -> ../passwords",
		"sync/lib/module.py 600 ",
		"sync/licence 600 ",
		"sync/closed/helper 700 #!absent",
		"sync/closed/libtool.so.1 600 ",
		"sync/closed/models/new 600 ",
		"- sync/closed/settings.py 644 ",
		"- sync/passwords 600 ",
		"- sync/tax/2026/return.pdf 755 ",
		"- sync/tax/last -> 2026",
	)

	if want := []string{h.Root + "/sync/closed/settings.py", h.Root + "/sync/passwords", h.Root + "/sync/tax"}; !slices.Equal(got, want) {
		t.Errorf("the withheld paths are %q, want %q", got, want)
	}
}

func TestPackagesOfAStrictUmaskTravel(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Env["PATH"] = "$ROOT/env/bin:$ROOT/strict/bin:$ROOT/pyenv/shims"
	closeDirs(t, h, "env/share/proj", "env/lib/R/library/sf", "strict/bin", "pyenv/versions/3", "pyenv/versions/3/bin")

	wantFiles(t, h,
		"env/bin/python 755 ",
		`env/conda-meta/proj.json 600 {"files": ["share/proj/proj.db"], "name": "proj"}`,
		"env/share/proj/proj.db 600 ",
		"env/lib/python3/site-packages/nb.dist-info/RECORD 600 ../../../share/template,sha256=0,1",
		"env/share/template 600 ",
		"env/lib/R/library/sf/Meta/package.rds 600 ",
		"strict/lib/data 600 ",
		"pyenv/shims/python 755 ",
		"pyenv/versions/3/share/data 600 ",
		"- env/etc/conda/activate.d/tokens.sh 600 ",
	)
}

func hasInPacks(h *snapshottest.Host, image *tasks.Image, text string) bool {
	return slices.ContainsFunc(image.Variants[0].Layers, func(layer tasks.Content) bool { return bytes.Contains(h.Blob(layer.Blob), []byte(text)) })
}

func TestNewlyPrivateFileLeavesWithItsEarlierVersions(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Env["PATH"] = "$ROOT/tool/bin"
	h.Write("tool/bin/tool 755 " + noise(0, 10_000))

	versions := []string{noise(1, 100), noise(2, 100)}
	for _, text := range versions {
		h.Write("tool/lib/token 644 " + text)
		h.Freeze()
	}

	must(t, os.Chmod(h.Root+"/tool/lib/token", 0o600))
	image, _ := h.Freeze()
	for i, text := range versions {
		if hasInPacks(h, image, text) {
			t.Errorf("a pack has version %d", i)
		}
	}
}

func TestOnlyRemovedSoftwareOfTheSystemStaysInItsPack(t *testing.T) {
	for name, want := range map[string]bool{
		"usr/lib/note": true, "usr/local/lib/libold.so": true,
		"usr/local/notes": false, "usr/lib/etc/token": false, "usr/added/token": false, "etc/token": false, "home/me/bin/token": false,
	} {
		h := snapshottest.NewHost(t)
		h.Env["PATH"] += ":$ROOT/home/me/bin"
		h.Options.Include = []string{"$ROOT/usr/added"}

		text := noise(1, 100)
		h.Write(name+" 644 "+text, name+"-large 644 "+noise(0, 10_000), "usr/added/other 644 ")
		h.Freeze()

		must(t, os.Remove(h.Root+"/"+name))
		image, _ := h.Freeze()
		if got := hasInPacks(h, image, text); got != want || h.Files(image)[name] != "" {
			t.Errorf("a pack has the removed %s: %v, want %v and no entry", name, got, want)
		}
	}
}
