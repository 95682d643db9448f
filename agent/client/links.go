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

	"github.com/scagent/scagent/agent/api/schema"
)

// A client with the rights of its agent, on the same file system, can share a file with it. The client makes each hard link
// itself, so it gains no access. It must not change such a file. After an error, it copies the content instead.

var errNoLink = errors.New("the agent cannot share this file")

// LinkBlob is GetBlob into a new file, without a copy.
func (c *Client) LinkBlob(ctx context.Context, hash, to string) error {
	resp, err := c.do(ctx, http.MethodHead, "/v1/blobs/"+hash, nil, nil)
	if err != nil {
		return err
	}
	resp.Body.Close()

	from := resp.Header.Get(schema.FileHeader)
	if !strings.HasPrefix(filepath.Base(from), hash) {
		return errNoLink
	}

	readable, err := os.Open(from)
	if err != nil {
		return err
	}
	readable.Close()
	return os.Link(from, to)
}

// PutLinkedBlob is PutBlob for a file, without a copy.
func (c *Client) PutLinkedBlob(ctx context.Context, path string) (hash string, size int64, err error) {
	info, err := c.Info(ctx)
	if err != nil || !filepath.IsAbs(info.StateDir) {
		return "", 0, cmp.Or(err, errNoLink)
	}

	link := filepath.Join(info.StateDir, "blobs", schema.LinkPrefix+rand.Text())
	if err := os.Link(path, link); err != nil {
		return "", 0, err
	}
	defer os.Remove(link) // unless the agent has taken it

	hash, size, err = c.withHeader(schema.LinkHeader, filepath.Base(link)).PutBlob(ctx, http.NoBody)
	if err == nil && size == 0 { // an older agent has stored the body
		err = errNoLink
	}
	return hash, size, err
}

// KeepPack implements schema.PackStore. Its link is symbolic, because the file may be on another file system.
func (c *Client) KeepPack(ctx context.Context, hash, path string) (bool, error) {
	route := "/v1/packs/" + hash
	if has, err := c.keepsBlob(ctx, route); has || err != nil || path == "" {
		return has, err
	}

	info, err := c.Info(ctx)
	if err != nil || !filepath.IsAbs(info.StateDir) {
		return false, err
	}

	link := filepath.Join(info.StateDir, "blobs", schema.LinkPrefix+rand.Text())
	if err := os.Symlink(path, link); err != nil {
		return false, nil // the agent is that of another user or host
	}
	defer os.Remove(link)

	return c.withHeader(schema.LinkHeader, filepath.Base(link)).keepsBlob(ctx, route)
}
