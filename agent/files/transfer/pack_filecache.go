package transfer

import (
	"context"
	"encoding/hex"
	"os"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
)

// FileCache spares the upload of an unchanged large file that the agent has from an earlier job.
type FileCache struct {
	Agent *client.Client
	Sums  *sums.Index
}

// takes reports whether a file is large enough. c may be nil.
func (c *FileCache) takes(path string) bool {
	if c == nil {
		return false
	}

	st, err := os.Stat(path)
	return err == nil && st.Size() >= minSeparateBytes
}

// sendCached is send for a file of the cache.
func (p *Packer) sendCached(ctx context.Context, u upload) error {
	if sum, known := p.Cache.Sums.Remembered(u.path); known {
		hash := hex.EncodeToString(sum[:])
		if size, err := p.Cache.Agent.PutBlobAgain(ctx, hash); err == nil { // the upload reports a lasting error
			*u.To = tasks.Content{Blob: hash, Size: size}
			return nil
		}
	}

	_, err := p.Cache.Sums.Learn(u.path, func() (digest.Sum, error) {
		err := p.send(ctx, u, p.Cache.Agent.PutCachedBlob)
		return digest.OfContent(u.To), err
	})
	return err
}
