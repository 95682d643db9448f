package jobs

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// offerBatchToKeepers sends a detached batch to the keepers, and returns their response. It returns
// nil if this agent should store the batch itself.
func (svc *Service) offerBatchToKeepers(ctx context.Context, req *BatchRequest, lines io.Reader) (*http.Response, error) {
	owners := svc.cfg.Owners()
	pool, err := owners.poolFor(ctx, &req.Options)
	if pool == "" || err != nil {
		return nil, err
	}

	c := call{route: "POST /v1/batches", header: req.header()}
	c.header.Set("Content-Type", api.NDJSON)
	c.header.Set(api.CommandHeader, url.PathEscape(req.Command))

	body := &batchBody{
		converter: converter{ctx: svc.withImages(ctx, req.Target, false), b: svc.backend},
		blocks:    bufio.NewScanner(lines),
		held:      owners.newHeldBlobs(),
		check:     owners.checkKeepersFor,
	}
	defer body.held.release()
	body.blocks.Buffer(make([]byte, blockBytes), MaxTaskBytes)
	body.blocks.Split(scanWholeLines)
	body.unread.Write(encode(req.BatchRequest))

	replayed := &replay{source: body}
	res, err := owners.uploadNew(ctx, func(ctx context.Context) (*http.Response, error) {
		whole, err := replayed.open()
		if err != nil {
			return nil, err
		}
		return owners.submitToPool(ctx, pool, c, whole)
	})
	if own := body.err.Load(); own != nil && err != nil {
		return nil, *own
	}
	return res, err
}

// blockBytes is the usual size of the pieces in which a batch is sent to the keepers.
const blockBytes = 32 << 10

// batchBody is the request body that forwards a batch to the keepers. It resolves image references
// in tasks, and passes all other lines on unchanged. After an error the body is
// incomplete, so the keepers drop the batch.
type batchBody struct {
	converter converter
	blocks    *bufio.Scanner // yields blocks of complete lines
	held      *heldBlobs
	check     func(*tasks.Task) error // for the first task, which stands for all; then nil
	unread    bytes.Buffer
	err       atomic.Pointer[error] // saved because net/http would report it as a broken connection
}

func (b *batchBody) Read(p []byte) (int, error) {
	if b.unread.Len() == 0 {
		if err := b.fill(); err != nil {
			b.err.Store(&err)
			return 0, err
		}
	}
	return b.unread.Read(p) // io.EOF if it is still empty
}

// fill moves the next lines to unread.
func (b *batchBody) fill() error {
	if !b.blocks.Scan() {
		return LineError(b.blocks.Err())
	}

	for line := range bytes.Lines(b.blocks.Bytes()) {
		if err := b.checkFirst(line); err != nil {
			return err
		}

		line, err := b.resolve(line)
		if err != nil {
			return err
		}
		b.held.holdNamed(line)
		b.unread.Write(line)
	}
	return nil
}

func (b *batchBody) checkFirst(line []byte) error {
	check := b.check
	if check == nil {
		return nil
	}
	b.check = nil

	t, err := api.ParseBatchTask(line)
	if err != nil {
		return nil // the keepers report it
	}
	return check(t.Task())
}

// imageReference matches the tasks that may name an image by a reference.
var imageReference = text.MustCompile(`"image"\s*:\s*"`)

// resolve replaces the image reference in a task's line, if there is one, with the image's layers.
func (b *batchBody) resolve(line []byte) ([]byte, error) {
	if !imageReference.MatchString(string(line)) {
		return line, nil
	}

	t, err := api.ParseBatchTask(line)
	if err != nil {
		return nil, err
	}

	c := b.converter // a copy, because a converter counts the bytes of one task
	if err := c.settle(t.Task()); err != nil {
		return nil, err
	}
	return encode(t), nil
}

// scanWholeLines is a bufio.SplitFunc that returns all the complete lines received so far as one
// token.
func scanWholeLines(data []byte, atEOF bool) (advance int, token []byte, err error) {
	end := len(data)
	if !atEOF {
		end = bytes.LastIndexByte(data, '\n') + 1
	}
	if end == 0 {
		return 0, nil, nil
	}
	return end, data[:end], nil
}
