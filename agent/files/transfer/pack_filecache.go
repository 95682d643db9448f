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

// FileCache avoids uploading an unchanged large file that the agent still has from an earlier job.
type FileCache struct {
	Agent *client.Client
	Sums  *sums.Index
}

// takes reports whether the file at path is large enough to use the cache. It returns false if c is
// nil.
func (c *FileCache) takes(path string) bool {
	if c == nil {
		return false
	}

	st, err := os.Stat(path)
	return err == nil && st.Size() >= minSeparateBytes
}

// sendCached uploads a file, unless it is unchanged and the agent still has it.
func (p *Packer) sendCached(ctx context.Context, u upload) error {
	if sum, known := p.Cache.Sums.Remembered(u.path); known {
		hash := hex.EncodeToString(sum[:])
		if size, err := p.Cache.Agent.PutBlobAgain(ctx, hash); err == nil { // after an error, fall back to uploading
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
