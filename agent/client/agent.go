package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Keepers returns the hosts that keep the detached jobs of the pool. The code of the error is not_found if the agent is
// too old for this request.
func (c *Client) Keepers(ctx context.Context) (schema.Keepers, error) {
	return ask[schema.Keepers](ctx, c, http.MethodGet, "/v1/keepers", nil, nil)
}

// Keep changes the keepers. New ones get their copies after it has returned.
func (c *Client) Keep(ctx context.Context, r schema.KeepRequest) (schema.Keepers, error) {
	return ask[schema.Keepers](ctx, c, http.MethodPut, "/v1/keepers", nil, r)
}

// Info returns the description of the agent.
func (c *Client) Info(ctx context.Context) (schema.Info, error) {
	return ask[schema.Info](ctx, c, http.MethodGet, "/v1/info", nil, nil)
}

// Members returns the members of the agent's pool.
func (c *Client) Members(ctx context.Context) ([]schema.Member, error) {
	return ask[[]schema.Member](ctx, c, http.MethodGet, "/v1/members", nil, nil)
}

// SetAvailable removes the agent's worker from the list of those that get tasks, or adds it again.
func (c *Client) SetAvailable(ctx context.Context, available bool) error {
	return c.call(ctx, http.MethodPut, "/v1/available", schema.AvailableRequest{Available: &available})
}

// ChangeAvailability is SetAvailable that can also send the running tasks elsewhere, and limit the time out of use. It does
// not wait for the tasks: TasksHere lists them until they have ended.
func (c *Client) ChangeAvailability(ctx context.Context, r schema.AvailableRequest) (schema.Availability, error) {
	return ask[schema.Availability](ctx, c, http.MethodPut, "/v1/available", nil, r)
}

// TasksHere returns the tasks that run on the agent's host, for any node, the oldest first. The code of the error is
// not_found if the agent is too old for this request.
func (c *Client) TasksHere(ctx context.Context) ([]schema.HostTask, error) {
	return ask[[]schema.HostTask](ctx, c, http.MethodGet, "/v1/here", nil, nil)
}

// SetData replaces the node's data, which is any JSON.
func (c *Client) SetData(ctx context.Context, data json.RawMessage) error {
	return c.call(ctx, http.MethodPut, "/v1/data", data)
}

// Drain makes the agent accept no new tasks, and waits until all that run there have ended.
func (c *Client) Drain(ctx context.Context) error {
	return c.call(ctx, http.MethodPost, "/v1/drain", nil)
}

// Join makes the agent join the pool at addresses, and returns how many of them answered.
func (c *Client) Join(ctx context.Context, addrs ...string) (int, error) {
	out, err := ask[schema.Joined](ctx, c, http.MethodPost, "/v1/join", nil, schema.JoinRequest{Addrs: addrs})
	return out.Joined, err
}

// JoinInvited makes the agent join the pool of an invitation, and returns the name of the inviting node. The
// agent starts again soon afterwards. With now it interrupts running tasks.
func (c *Client) JoinInvited(ctx context.Context, code string, now bool) (pool string, err error) {
	out, err := ask[schema.Joined](ctx, c, http.MethodPost, "/v1/join", nil, schema.JoinRequest{Code: code, Now: now})
	return out.Pool, err
}

// Invite makes an invitation to the agent's pool.
func (c *Client) Invite(ctx context.Context, r schema.InviteRequest) (schema.Invitation, error) {
	return ask[schema.Invitation](ctx, c, http.MethodPost, "/v1/invitations", nil, r)
}

// Invitations returns the open invitations that the agent has made, the oldest first.
func (c *Client) Invitations(ctx context.Context) ([]schema.OpenInvitation, error) {
	return ask[[]schema.OpenInvitation](ctx, c, http.MethodGet, "/v1/invitations", nil, nil)
}

// WithdrawInvitation ends an open invitation of the agent, and returns it. Hosts that have used it stay in the pool.
func (c *Client) WithdrawInvitation(ctx context.Context, id string) (schema.OpenInvitation, error) {
	return ask[schema.OpenInvitation](ctx, c, http.MethodDelete, "/v1/invitations/"+url.PathEscape(id), nil, nil)
}

// Leave makes the agent leave the pool and end.
func (c *Client) Leave(ctx context.Context) error {
	return c.call(ctx, http.MethodPost, "/v1/leave", nil)
}

// Remove shuts hosts out of a pool with a secret: the other known members get a new secret. The code of the error is
// not_found if the agent is too old for this request.
func (c *Client) Remove(ctx context.Context, r schema.RemoveRequest) (schema.Removal, error) {
	return ask[schema.Removal](ctx, c, http.MethodPost, "/v1/remove", nil, r)
}

// ForceLeave removes a failed member from the lists of all nodes, by its name or id. It returns the
// member's last state.
func (c *Client) ForceLeave(ctx context.Context, member string) (schema.Member, error) {
	return ask[schema.Member](ctx, c, http.MethodPost, "/v1/force-leave", nil, schema.ForceLeaveRequest{Member: member})
}

// Diagnose makes the agent find out why nodes do not see each other or get no work. The agent
// connects to its members, to nodes that announce themselves, and to the addresses.
func (c *Client) Diagnose(ctx context.Context, addrs ...string) (schema.Diagnosis, error) {
	return ask[schema.Diagnosis](ctx, c, http.MethodGet, "/v1/doctor", nil, addresses(addrs))
}

// Bench makes the agent measure the pool, and calls each with every figure as soon as it is known.
// The agent stops when ctx ends or each returns an error.
func (c *Client) Bench(ctx context.Context, r schema.BenchRequest, each func(schema.Figure) error) error {
	for l, err := range askEach[schema.BenchLine](ctx, c, "/v1/bench", r) {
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

// PutBlob stores content on the agent, for a task that names it by its hash. The agent removes the
// content after some minutes unless a task names it. PutBlob does not close r, and returns an error of r as it is.
func (c *Client) PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	from := &source{r: r}
	out, err := ask[schema.Blob](ctx, c, http.MethodPut, "/v1/blobs", nil, upload{from, fsutil.SizeOf(r)})
	return out.Blob, out.Size, from.blame(ctx, err)
}

// upload is the body of PutBlob. It hides the Close method of the reader from net/http, which would call it.
type upload struct {
	io.Reader
	size int64 // 0: unknown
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

// PutCachedBlob is PutBlob for a content that later jobs may need. After its tasks, it stays while the cache has space.
func (c *Client) PutCachedBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	return c.withHeader(schema.CacheHeader, "1").PutBlob(ctx, r)
}

// PutBlock is PutBlob for the standard input of one task of a batch with InMemory. The agent may keep it in memory, under a name
// that is no hash. Only workers from release 7 on can then run the task.
func (c *Client) PutBlock(ctx context.Context, r io.Reader) (name string, size int64, err error) {
	return c.withHeader(schema.BlockHeader, "1").PutBlob(ctx, r)
}

// PutBlobAgain is PutCachedBlob without the data. It fails if the agent lacks the content, or is older than release 7.
func (c *Client) PutBlobAgain(ctx context.Context, hash string) (size int64, err error) {
	out, err := ask[schema.Blob](ctx, c, http.MethodPost, "/v1/blobs/"+hash, nil, nil)
	return out.Size, err
}

// DropBlob undoes one PutBlob: the agent removes the content when the last task that names it has
// ended. Agents of earlier versions reject the request, and keep the content for some minutes.
func (c *Client) DropBlob(ctx context.Context, hash string) error {
	return c.call(ctx, http.MethodDelete, "/v1/blobs/"+hash, nil)
}

// DropOutputs removes the files that an ended task made. Call it when they were fetched. Agents of
// earlier versions reject the request, and keep the files until they forget the task.
func (c *Client) DropOutputs(ctx context.Context, id tasks.ID) error {
	_, err := askAboutJob[struct{}](ctx, c, id, http.MethodDelete, "/v1/tasks/"+id.String()+"/outputs", nil, nil)
	return err
}

// PutStream sends the standard input of the tasks that name it, also while they run. It returns at
// the end of r or when these tasks have ended. The name is 64 hexadecimal digits that are not in
// use.
func (c *Client) PutStream(ctx context.Context, name string, r io.Reader) error {
	from := &source{r: r}
	return from.blame(ctx, c.call(ctx, http.MethodPut, "/v1/streams/"+name, from))
}

// GetFile returns a file that a task of any agent of the pool made, by its hash.
func (c *Client) GetFile(ctx context.Context, task tasks.ID, hash string) (io.ReadCloser, error) {
	resp, err := c.requestFile(ctx, task, hash, nil)
	if err != nil {
		return nil, err
	}
	return &body{resp.Body, c, ctx}, nil
}

// GetBlob returns content by its hash.
func (c *Client) GetBlob(ctx context.Context, hash string) (io.ReadCloser, error) {
	return c.open(ctx, "/v1/blobs/"+hash, nil)
}
