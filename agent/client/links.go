package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// A client that has the same rights as its agent, and is on the same file system, can share a file
// with it instead of copying the data. The client creates each hard link itself, so it gains no
// extra access. It must not modify a shared file. If sharing fails, the caller copies the data
// instead.

var errNoLink = errors.New("the agent cannot share this file")

// LinkBlob creates a new file as a hard link to one of the agent's blobs, which avoids copying the
// data. The parameter to is the file's path. The caller must not modify the file. LinkBlob needs
// the agent's rights and file system; if it fails, use GetBlob.
func (c *Client) LinkBlob(ctx context.Context, hash, to string) error {
	readable, err := c.OpenBlobFile(ctx, hash)
	if err != nil {
		return err
	}
	readable.Close()
	return os.Link(readable.Name(), to)
}

// OpenBlobFile opens the file in which the agent stores a blob, so that the system can copy or clone
// it. It needs the agent's rights and host; if it fails, use GetBlob.
func (c *Client) OpenBlobFile(ctx context.Context, hash string) (*os.File, error) {
	resp, err := c.do(ctx, http.MethodHead, "/v1/blobs/"+hash, nil, nil)
	if err != nil {
		return nil, err
	}
	resp.Body.Close()

	from := resp.Header.Get(api.FileHeader)
	if !tasks.IsHash(hash) || !strings.HasPrefix(filepath.Base(from), hash) {
		return nil, errNoLink
	}
	return os.Open(from)
}

// PutLinkedBlob stores the file at path as a blob by creating a hard link, which avoids copying the
// data. The caller must not modify the file afterwards. PutLinkedBlob needs the agent's rights and
// file system; if it fails, use PutBlob.
func (c *Client) PutLinkedBlob(ctx context.Context, path string) (hash string, size int64, err error) {
	info, err := c.Info(ctx)
	if err != nil || !filepath.IsAbs(info.StateDir) {
		return "", 0, cmp.Or(err, errNoLink)
	}

	link := filepath.Join(info.StateDir, "blobs", api.LinkPrefix+rand.Text())
	if err := os.Link(path, link); err != nil {
		return "", 0, err
	}
	defer os.Remove(link) // fails harmlessly if the agent has taken the link

	return c.withHeader(api.LinkHeader, filepath.Base(link)).PutBlob(ctx, http.NoBody)
}

// KeepPack is for scagent's own commands, and implements api.PackStore. It reports whether the
// agent has a pack, one part of an `-image mine` snapshot. If not, it tries to share the file at
// path with the agent. It uses a symbolic link, because the file may be on another file system.
func (c *Client) KeepPack(ctx context.Context, hash, path string) (bool, error) {
	route := "/v1/packs/" + hash
	if has, err := c.keepsBlob(ctx, route); has || err != nil || path == "" {
		return has, err
	}

	info, err := c.Info(ctx)
	if err != nil || !filepath.IsAbs(info.StateDir) {
		return false, err
	}

	link := filepath.Join(info.StateDir, "blobs", api.LinkPrefix+rand.Text())
	if err := os.Symlink(path, link); err != nil {
		return false, nil // the agent belongs to another user or host
	}
	defer os.Remove(link)

	return c.withHeader(api.LinkHeader, filepath.Base(link)).keepsBlob(ctx, route)
}
