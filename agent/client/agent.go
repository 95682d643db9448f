package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Keepers reports the state of the pool's keepers, the always-on hosts that store its detached
// jobs.
func (c *Client) Keepers(ctx context.Context) (api.Keepers, error) {
	return ask[api.Keepers](ctx, c, http.MethodGet, "/v1/keepers", nil, nil)
}

// Keep changes which hosts are the pool's keepers, and returns their state. New keepers copy the
// jobs after Keep has returned.
func (c *Client) Keep(ctx context.Context, r api.KeepRequest) (api.Keepers, error) {
	return ask[api.Keepers](ctx, c, http.MethodPut, "/v1/keepers", nil, r)
}

// Info returns the agent's identity, addresses, settings and counters.
func (c *Client) Info(ctx context.Context) (api.Info, error) {
	return ask[api.Info](ctx, c, http.MethodGet, "/v1/info", nil, nil)
}

// Members returns the members of the agent's pool.
func (c *Client) Members(ctx context.Context) ([]api.Member, error) {
	return ask[[]api.Member](ctx, c, http.MethodGet, "/v1/members", nil, nil)
}

// SetAvailable sets whether the agent's worker gets new tasks. Running tasks continue.
func (c *Client) SetAvailable(ctx context.Context, available bool) error {
	return c.call(ctx, http.MethodPut, "/v1/available", api.AvailableRequest{Available: &available})
}

// ChangeAvailability is like SetAvailable, but can also move the running tasks to other workers
// (r.Now), and make the worker available again after a set time (r.ForSeconds). It doesn't wait for
// the stopped tasks to end; TasksHere lists them until they have.
func (c *Client) ChangeAvailability(ctx context.Context, r api.AvailableRequest) (api.Availability, error) {
	return ask[api.Availability](ctx, c, http.MethodPut, "/v1/available", nil, r)
}

// TasksHere returns the tasks on the agent's worker, oldest first, no matter which node submitted
// them.
func (c *Client) TasksHere(ctx context.Context) ([]api.HostTask, error) {
	return ask[[]api.HostTask](ctx, c, http.MethodGet, "/v1/here", nil, nil)
}

// SetData replaces the node's data, the JSON by which queries select workers. The error has the
// code api.CodeDataTooLarge if the data is too large.
func (c *Client) SetData(ctx context.Context, data json.RawMessage) error {
	return c.call(ctx, http.MethodPut, "/v1/data", data)
}

// Drain makes the agent's worker reject new tasks, and waits until its running tasks have ended.
func (c *Client) Drain(ctx context.Context) error {
	return c.call(ctx, http.MethodPost, "/v1/drain", nil)
}

// Join makes the agent join a pool through the members at addrs, and returns how many of them
// answered.
func (c *Client) Join(ctx context.Context, addrs ...string) (int, error) {
	out, err := ask[api.Joined](ctx, c, http.MethodPost, "/v1/join", nil, api.JoinRequest{Addrs: addrs})
	return out.Joined, err
}

// JoinInvited makes the agent join a pool with a short code or a long invitation, and returns the
// name of the inviting node. agent.Agent.JoinInvited describes code and now.
func (c *Client) JoinInvited(ctx context.Context, code string, now bool) (pool string, err error) {
	out, err := ask[api.Joined](ctx, c, http.MethodPost, "/v1/join", nil, api.JoinRequest{Code: code, Now: now})
	return out.Pool, err
}

// Invite creates an invitation with which another host can join the agent's pool (see JoinInvited).
func (c *Client) Invite(ctx context.Context, r api.InviteRequest) (api.Invitation, error) {
	return ask[api.Invitation](ctx, c, http.MethodPost, "/v1/invitations", nil, r)
}

// Invitations returns the agent's invitations that haven't expired or been withdrawn, oldest first.
// The list includes invitations that are used up.
func (c *Client) Invitations(ctx context.Context) ([]api.OpenInvitation, error) {
	return ask[[]api.OpenInvitation](ctx, c, http.MethodGet, "/v1/invitations", nil, nil)
}

// WithdrawInvitation revokes one of the agent's invitations, and returns it. Hosts that have
// already used it stay in the pool.
func (c *Client) WithdrawInvitation(ctx context.Context, id string) (api.OpenInvitation, error) {
	return ask[api.OpenInvitation](ctx, c, http.MethodDelete, "/v1/invitations/"+url.PathEscape(id), nil, nil)
}

// Leave makes the agent leave the pool and shut down.
func (c *Client) Leave(ctx context.Context) error {
	return c.call(ctx, http.MethodPost, "/v1/leave", nil)
}

// Remove shuts hosts out of a pool that has a secret, by giving all other known members a new
// secret.
func (c *Client) Remove(ctx context.Context, r api.RemoveRequest) (api.Removal, error) {
	return ask[api.Removal](ctx, c, http.MethodPost, "/v1/remove", nil, r)
}

// ForceLeave removes a failed member, given by name or ID, from the member lists of all nodes. It
// returns the member's last state.
func (c *Client) ForceLeave(ctx context.Context, member string) (api.Member, error) {
	return ask[api.Member](ctx, c, http.MethodPost, "/v1/force-leave", nil, api.ForceLeaveRequest{Member: member})
}

// Diagnose makes the agent look for reasons why nodes don't see each other or get no work, as
// `scagent doctor` does. The agent tests connections to some members, to nodes that announce
// themselves, and to addrs.
func (c *Client) Diagnose(ctx context.Context, addrs ...string) (api.Diagnosis, error) {
	return ask[api.Diagnosis](ctx, c, http.MethodGet, "/v1/doctor", nil, addresses(addrs))
}

// Bench makes the agent benchmark the pool, and passes every figure to the callback as soon as it
// is measured. The benchmark stops early if ctx ends or the callback returns an error.
func (c *Client) Bench(ctx context.Context, r api.BenchRequest, each func(api.Figure) error) error {
	for l, err := range askEach[api.BenchLine](ctx, c, "/v1/bench", r) {
		switch {
		case err != nil:
			return err
		case l.Error != nil:
			return l.Error
		case l.Figure == nil:
			return fmt.Errorf("the agent at %s sent a benchmark result without a figure; hint: check that it runs the same version of scagent", c.addr)
		}

		if err := each(*l.Figure); err != nil {
			return err
		}
	}
	return nil
}

// PutBlob uploads the data from r to the agent as a blob, and returns the hash by which tasks can
// refer to it. The agent removes the blob after a few minutes unless a task uses it. PutBlob does
// not close r, and returns a read error from r unchanged.
func (c *Client) PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	from := &source{r: r}
	out, err := ask[api.Blob](ctx, c, http.MethodPut, "/v1/blobs", nil, upload{from, fsutil.SizeOf(r)})
	return out.Blob, out.Size, from.blame(ctx, err)
}

// upload is the body of PutBlob. It hides the Close method of the reader from net/http, which would call it.
type upload struct {
	io.Reader
	size int64 // 0 if unknown
}

// uploadPieceBytes is how much of a large upload is read and sent at once. net/http would take 32 KiB, and
// make three system calls for each piece.
const uploadPieceBytes = 512 << 10

// WriteTo sends the content.
func (u upload) WriteTo(w io.Writer) (int64, error) {
	if u.size < uploadPieceBytes {
		return io.Copy(w, struct{ io.Reader }{u.Reader})
	}
	return io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{u.Reader}, make([]byte, uploadPieceBytes))
}

// PutCachedBlob is like PutBlob, but for data that later jobs may need too. After its tasks have
// ended, the blob stays in the agent's cache as long as there is space.
func (c *Client) PutCachedBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	return c.withHeader(api.CacheHeader, "1").PutBlob(ctx, r)
}

// PutBlock is for scagent's own commands. It is like PutBlob, but uploads the standard input of one
// task in a batch with InMemory. The agent may keep the data in memory, under a name that isn't a
// hash.
func (c *Client) PutBlock(ctx context.Context, r io.Reader) (name string, size int64, err error) {
	return c.withHeader(api.BlockHeader, "1").PutBlob(ctx, r)
}

// PutBlobAgain has the effect of PutCachedBlob for a blob that the agent already has, without
// uploading the data again. It returns an error if the agent lacks the blob.
func (c *Client) PutBlobAgain(ctx context.Context, hash string) (size int64, err error) {
	out, err := ask[api.Blob](ctx, c, http.MethodPost, "/v1/blobs/"+hash, nil, nil)
	return out.Size, err
}

// PutManifest is for scagent's own commands. It stores the manifest of a directory whose files were
// uploaded in packs, and returns a name that tasks can use for its tree. DropBlob of that name also
// undoes the uploads of the packs. The error is errors.ErrUnsupported if the agent needs a plain tree.
func (c *Client) PutManifest(ctx context.Context, manifest []byte) (tree string, size int64, err error) {
	out, err := ask[api.Blob](ctx, c, http.MethodPut, "/v1/manifests", nil, upload{bytes.NewReader(manifest), int64(len(manifest))})
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Code == api.CodeNotFound || err == nil && out.Blob == "" {
		return "", 0, errors.ErrUnsupported
	}
	return out.Blob, out.Size, err
}

// DropBlob undoes one PutBlob, so that the agent removes the blob once the last task that uses it
// has ended.
func (c *Client) DropBlob(ctx context.Context, hash string) error {
	return c.call(ctx, http.MethodDelete, "/v1/blobs/"+hash, nil)
}

// DropOutputs deletes the output files of an ended task from the agent. Call it after downloading
// them.
func (c *Client) DropOutputs(ctx context.Context, id tasks.ID) error {
	_, err := askAboutJob[struct{}](ctx, c, http.MethodDelete, "/v1/tasks/"+id.String()+"/outputs", nil, nil)
	return err
}

// PutStream copies r to the standard input of the tasks whose Task.StdinStream equals name, even if
// they are already running. The name must be 64 hexadecimal digits that no other stream uses.
// PutStream returns at the end of r, or when these tasks have ended.
func (c *Client) PutStream(ctx context.Context, name string, r io.Reader) error {
	from := &source{r: r}
	return from.blame(ctx, c.call(ctx, http.MethodPut, "/v1/streams/"+name, from))
}

// GetFile downloads the output file of a task that has the given hash. The task may belong to any
// agent in the pool. The caller must close the reader.
func (c *Client) GetFile(ctx context.Context, task tasks.ID, hash string) (io.ReadCloser, error) {
	resp, err := c.requestFile(ctx, task, hash, nil)
	if err != nil {
		return nil, err
	}
	return &body{resp.Body, c, ctx}, nil
}

// GetBlob downloads the blob with the given hash from the agent. The caller must close the reader.
// The error has the code api.CodeUnknownBlob if the agent lacks the blob.
func (c *Client) GetBlob(ctx context.Context, hash string) (io.ReadCloser, error) {
	return c.open(ctx, "/v1/blobs/"+hash, nil)
}
