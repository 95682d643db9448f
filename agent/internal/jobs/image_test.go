package jobs

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// fullKeeper is a backend that cannot store the layer that it is asked for.
type fullKeeper struct{ Backend }

func (fullKeeper) OpenBlob(string) (io.ReadSeekCloser, int64, error) { return nil, 0, blob.ErrFull }

func TestFullKeepersNameTheImageAndTheRemedy(t *testing.T) {
	c := &converter{ctx: context.Background(), b: fullKeeper{}}
	err := c.settle(&tasks.Task{Image: placeholderImage([]string{tasks.Platform})})

	if !errors.Is(err, blob.ErrFull) || !strings.HasPrefix(err.Error(), "the keepers have no room for the image any: ") {
		t.Errorf("settle = %v; want ErrFull with the name of the image", err)
	}
}

func TestFullKeepersSayThatTheDiskIsTheirs(t *testing.T) {
	ctx, done := new(Owners).WithSender(t.Context(), "laptop", "ann", nil, nil)
	defer done()

	c := &converter{ctx: ctx, b: fullKeeper{}}
	err := c.settle(&tasks.Task{Stdin: &tasks.Content{Blob: strings.Repeat("a", 64)}})

	if !errors.Is(err, blob.ErrFull) || !strings.Contains(err.Error(), "on the leader of the keepers") {
		t.Errorf("settle = %v; want ErrFull with its place", err)
	}
}
