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
