package jobs

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/catalog"
)

// fullKeeper is a backend that cannot store the layer that it is asked for.
type fullKeeper struct{ Backend }

func (fullKeeper) PackSize(string) int64 { return 0 }

func (fullKeeper) OpenBlob(string) (io.ReadSeekCloser, int64, error) { return nil, 0, blob.ErrFull }

func TestFullKeepersNameTheImageAndTheRemedy(t *testing.T) {
	c := &converter{ctx: context.Background(), b: fullKeeper{}}
	err := c.settle(&tasks.Task{Image: placeholderImage([]string{tasks.Platform})})

	if !errors.Is(err, blob.ErrFull) || !strings.HasPrefix(err.Error(), "the keepers can't store the image any: ") {
		t.Errorf("settle = %v; want ErrFull with the name of the image", err)
	}
}

// listingKeeper has room only for the listing of a snapshot.
type listingKeeper struct {
	Backend
	path string // its base is the hash
}

func (listingKeeper) PackSize(string) int64 { return 0 }

func (k listingKeeper) OpenBlob(hash string) (io.ReadSeekCloser, int64, error) {
	if hash != filepath.Base(k.path) {
		return nil, 0, blob.ErrFull
	}

	f, err := os.Open(k.path)
	return f, 1, err
}

func TestFullKeepersNameTheLargestDirectoriesOfSnapshot(t *testing.T) {
	listingHash := strings.Repeat("a", 64)
	keeper := listingKeeper{path: filepath.Join(t.TempDir(), listingHash)}
	listing := catalog.Listing{
		Sections: []catalog.Section{{Path: "/"}},
		Largest:  []catalog.DirSize{{Path: "/opt/cuda", Bytes: 5e9}, {Path: "/usr/share", Bytes: 2e9}},
	}
	if err := os.WriteFile(keeper.path, listing.Encode(), 0o600); err != nil {
		t.Fatal(err)
	}

	layers := []tasks.Content{{Blob: listingHash, Size: 1}, {Blob: strings.Repeat("b", 64), Size: 1}}
	image := &tasks.Image{Name: "mine", Variants: []tasks.ImageVariant{{Platform: tasks.Platform, Layers: layers, Snapshot: true}}}
	c := &converter{ctx: t.Context(), b: keeper}
	err := c.settle(&tasks.Task{Image: image})

	const want = "-image-exclude; note: the largest are /opt/cuda (5.0 GB), /usr/share (2.0 GB)"
	if !errors.Is(err, blob.ErrFull) || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("settle = %v; want ErrFull with %q", err, want)
	}
}

func TestFullKeepersSayThatTheDiskIsTheirs(t *testing.T) {
	ctx, done := new(Owners).WithSender(t.Context(), "laptop", "ann", nil, nil)
	defer done()

	c := &converter{ctx: ctx, b: fullKeeper{}}
	err := c.settle(&tasks.Task{Stdin: &tasks.Content{Blob: strings.Repeat("a", 64)}})

	if !errors.Is(err, blob.ErrFull) || !strings.Contains(err.Error(), "on the keepers' leader") {
		t.Errorf("settle = %v; want ErrFull with its place", err)
	}
}
