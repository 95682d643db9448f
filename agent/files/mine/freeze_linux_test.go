package mine_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/files/mine"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/snapshottest"
)

// noise returns bytes that no compression changes.
func noise(seed, size int) string {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(b)
	return string(b)
}

// newFilledHost returns a host with 2,400 files of 1 KB, and these files.
func newFilledHost(t *testing.T) (*snapshottest.Host, map[string]string) {
	h := snapshottest.NewHost(t)
	files := map[string]string{}
	for i := range 2400 {
		name := fmt.Sprintf("usr/lib/%d/%d", i%40, i)
		files[name] = noise(i, 1000)
		h.Write(name + " 644 " + files[name])
	}
	return h, files
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestLaterSnapshotStoresOnlyWhatHasChanged(t *testing.T) {
	h, want := newFilledHost(t)
	want["usr/large"] = noise(-1, 9<<20)
	h.Write("usr/large 755 " + want["usr/large"])

	first, _ := h.Freeze()
	if _, added := h.Freeze(); added > 0 {
		t.Errorf("an unchanged system has added %d bytes", added)
	}

	must(t, os.Link(h.Root+"/usr/large", h.Root+"/elsewhere"))
	h.Write("usr/lib/7/7 644 upgraded")
	second, added := h.Freeze()
	if added > 100_000 {
		t.Errorf("one changed file has added %d bytes", added)
	}

	if !maps.Equal(h.Files(first), want) {
		t.Error("the first snapshot has other files than the host had")
	}
	want["usr/lib/7/7"] = "upgraded"
	if !maps.Equal(h.Files(second), want) {
		t.Error("the second snapshot has other files than the host")
	}
}

func TestChangeThatKeepsSizeAndTimeIsFound(t *testing.T) {
	h := snapshottest.NewHost(t)
	for _, version := range []string{"1", "2"} {
		h.Write("usr/bin/tool 755 " + version)
		must(t, os.Chtimes(h.Root+"/usr/bin/tool", time.Time{}, time.Unix(1e9, 0)))

		if image, _ := h.Freeze(); h.Files(image)["usr/bin/tool"] != version {
			t.Errorf("the snapshot lacks version %s", version)
		}
	}
}

func TestNoPackHasAFileThatHasLeftTheSnapshot(t *testing.T) {
	h, want := newFilledHost(t)
	secret := noise(-1, 100)
	h.Write("usr/lib/licence 644 " + secret)

	hasSecret := func(layer tasks.Content) bool { return bytes.Contains(h.Blob(layer.Blob), []byte(secret)) }
	if image, _ := h.Freeze(); !slices.ContainsFunc(image.Variants[0].Layers, hasSecret) {
		t.Fatal("the first snapshot does not show the file")
	}

	h.Options.Exclude = []string{"$ROOT/usr/lib/licence"}
	image, _ := h.Freeze()
	if slices.ContainsFunc(image.Variants[0].Layers, hasSecret) || !maps.Equal(h.Files(image), want) {
		t.Error("a pack has the excluded file, or the other files are wrong")
	}
}

func TestManyChangesLeaveFewPacks(t *testing.T) {
	h := snapshottest.NewHost(t)
	want := map[string]string{}

	for i := range 20 {
		name := fmt.Sprint("usr/bin/", i%15)
		want[name] = noise(i, 500)
		h.Write(name + " 755 " + want[name])

		image, _ := h.Freeze()
		if layers := len(image.Variants[0].Layers); layers > 7 || !maps.Equal(h.Files(image), want) {
			t.Fatalf("snapshot %d has %d layers, or wrong files", i, layers)
		}
	}
}

func TestDigestChangesOnlyWithThePrograms(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Write("usr/lib/os.py 644 1")
	first, _ := h.Freeze()

	h.Write("usr/lib/os.py 644 1", "usr/lib/__pycache__/os.pyc 644 compiled")
	if image, _ := h.Freeze(); image.Digest != first.Digest {
		t.Error("a new time or a cache of Python has changed the digest")
	}

	h.Write("usr/lib/os.py 644 2")
	if image, _ := h.Freeze(); image.Digest == first.Digest {
		t.Error("an upgrade has not changed the digest")
	}
}

func TestFrozenCopyIsMadeAgainAfterALoss(t *testing.T) {
	for _, lost := range []string{"state", "index", "????????????????*"} {
		h := snapshottest.NewHost(t)
		h.Write("usr/bin/tool 755 text")
		h.Freeze()

		paths, _ := filepath.Glob(h.Root + "/home/me/.cache/scagent/mine/*/" + lost)
		for _, path := range paths {
			must(t, os.WriteFile(path, []byte("cut"), 0o600))
		}

		if image, _ := h.Freeze(); len(paths) == 0 || h.Files(image)["usr/bin/tool"] != "text" {
			t.Errorf("after the loss of %d files %s, the snapshot lacks the program", len(paths), lost)
		}
	}
}

func TestUnusedInstallationLeavesTheFrozenCopy(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Write("old/file 644 text")
	h.Options.Include = []string{"$ROOT/old"}
	h.Freeze()

	paths, _ := filepath.Glob(h.Root + "/home/me/.cache/scagent/mine/*/*")
	for _, path := range paths {
		must(t, os.Chtimes(path, time.Time{}, time.Now().AddDate(0, -2, 0)))
	}

	h.Options.Include = nil
	h.Freeze()
	if kept := mine.List(h.Getenv); len(kept) != 1 || kept[0].Path != "/" {
		t.Errorf("the frozen copy has %+v, want only the single files", kept)
	}
}

func TestUpgradeDuringTheFreezeIsInTheSnapshot(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Write("usr/share/rates-1 644 old")

	upgrade := sync.OnceFunc(func() {
		h.Write("usr/share/rates-2 644 new")
		must(t, os.Remove(h.Root+"/usr/share/rates-1"))
	})
	h.Options.Progress = func(mine.Progress) { upgrade() }
	h.Options.Unsettled = func(paths []string) { t.Errorf("%q are named as changing", paths) }

	image, _ := h.Freeze()
	if got, want := h.Files(image), map[string]string{"usr/share/rates-2": "new"}; !maps.Equal(got, want) {
		t.Errorf("the snapshot has %v, want %v", got, want)
	}
}

func TestFileThatKeepsChangingIsNamedAfterThreeScans(t *testing.T) {
	h := snapshottest.NewHost(t)
	h.Write("usr/log 644 x")

	scans := 0
	h.Options.Progress = func(p mine.Progress) {
		if p.BytesDone == 0 {
			scans++
			h.Write("usr/log 644 x"+noise(0, scans), "usr/__pycache__/os.pyc 644 "+noise(0, scans))
		}
	}
	var got []string
	h.Options.Unsettled = func(paths []string) { got = paths }

	h.Freeze()
	if scans != 3 || !slices.Equal(got, []string{h.Root + "/usr/log"}) {
		t.Errorf("%d scans name %q, want 3 and the log", scans, got)
	}
}

func TestInterruptedFreezeContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // by its clock, no stamp is too new
		h, want := newFilledHost(t)
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()

		var last mine.Progress
		h.Options.Progress = func(p mine.Progress) {
			if last = p; p.BytesDone > p.Bytes*3/4 {
				interrupt()
			}
		}
		if _, err := h.Fetch(ctx); !errors.Is(err, context.Canceled) {
			t.Fatalf("the first freeze gives %v, want an interruption", err)
		}
		all := last.Bytes

		const excluded = "usr/lib/0/0"
		h.Options.Exclude = []string{"$ROOT/" + excluded}
		image, _ := h.Freeze()
		if last.Bytes > all/2 {
			t.Errorf("the second freeze reads %d of %d bytes, want about a quarter", last.Bytes, all)
		}
		if hasInPacks(h, image, want[excluded]) {
			t.Error("a pack has the file that was excluded after the interruption")
		}

		delete(want, excluded)
		if !maps.Equal(h.Files(image), want) {
			t.Error("the snapshot has other files than the host")
		}
	})
}
