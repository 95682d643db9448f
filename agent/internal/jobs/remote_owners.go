package jobs

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/squeeze"
)

// The owner of a task is the node to which it was submitted. The id of the task contains the
// beginning of the owner's id. Only the owner knows the task, so other nodes forward requests
// about it to the owner, over HTTP on its port, to the same path below OwnedPrefix. The owner
// never forwards such a request again.

// OwnedPrefix precedes the paths of the API in requests to other nodes.
const OwnedPrefix = "/scagent"

const notInPool = "is not in the pool right now; note: its tasks continue when it is back"

// Owners finds the node that stores a job, and sends requests to it. Its exported fields are
// released API, because server.Owners exposes them.
type Owners struct {
	Self      string // the id of this node
	Master    *master.Master
	Members   func() []membership.Member
	Transport http.RoundTripper // connects to nodes that may submit; use node ids as URL hosts
	MayAsk    func() error      // returns an error if this node isn't allowed to query others

	Keeping Keeping // nil without the pool's full secret, and on the keepers' node itself
	// RemembersKeepers reports whether this host knows of keepers, which the member list may lack. It may be nil.
	RemembersKeepers func() bool
	// AwaitSearch blocks until this node knows whether its pool has keepers, or has given up
	// searching. If deadline isn't zero, it returns some time before it. It may be nil.
	AwaitSearch func(ctx context.Context, deadline time.Time)
	// Pool carries submissions to the keepers' node, and other requests that aren't about one existing
	// job. Unlike Transport, it has no response timeout, because that node responds to a submission
	// only once it has copied the files.
	Pool Peers
	// Blobs has the contents of this node. It may be nil.
	Blobs *blob.Store
	// Spread blocks until a majority of the keepers have a blob. It is nil unless this is the
	// keepers' node.
	Spread func(hash string) error

	// WhilePresent returns a context that also ends when a node leaves the pool.
	WhilePresent func(ctx context.Context, node string) (context.Context, context.CancelFunc)
	// TravelTime returns how much to add to timeouts for a distant node, as
	// membership.Pool.TravelTime does. If it is nil, nothing is added.
	TravelTime func(node string) time.Duration
	// ResolveImage is used as Config.ResolveImage on the keepers' node.
	ResolveImage api.ImageResolver
	// Present iterates over the present members without copying the list. It may be nil.
	Present func() iter.Seq[*membership.Member]
	// Removed returns the name of the owner of a task if that host was removed from the pool. It may be nil.
	Removed func(task tasks.ID) (name string, removed bool)
	// KeyOwner chooses the node that stores a new job with a key or a limit, in a pool without
	// keepers. It returns "" for this node. It may be nil.
	KeyOwner func(ctx context.Context, key string) (node string, err error)
	// Siblings returns the ids of the other copies of this program, whose jobs are listed along
	// with this node's. It may be nil.
	Siblings func() []string
	// Replicas returns the ids of the members that store jobs for this program's other replicas.
	// Their jobs are listed too. It may be nil.
	Replicas func() []string
	// AwaitTakeover blocks while the task or run belongs to a stopped copy of this program whose jobs
	// are about to be taken over. It may be nil.
	AwaitTakeover func(context.Context, tasks.ID)
	// WaitHere returns text to append to an error message if the task, or a task of the run, is
	// waiting on this node's worker. It may be nil.
	WaitHere func(tasks.ID) string
	// Sender returns the member that sends a request.
	Sender func(*http.Request) (m membership.Member, ok bool)

	links   squeeze.Links // link speeds of the owners, for compression
	tickets tickets       // for submissions to the keepers that are in progress
}

// Keeping lists and changes the keepers.
type Keeping interface {
	Keepers(ctx context.Context) api.Keepers
	Keep(ctx context.Context, r api.KeepRequest) error
}

// Locate returns the owner of a task or run, or nil if that is this agent. If the keepers may own
// it and have no leader, Locate waits for one.
func (o *Owners) Locate(ctx context.Context, id tasks.ID) (*Remote, error) {
	if o.isOnlyOwner(id) {
		return nil, nil
	}

	if o.poolOwns(id) {
		if err := o.awaitOwningPool(ctx, id); err != nil {
			return nil, err
		}
	}

	owners, known := OwnersOf(o.Members(), id)
	if strings.HasPrefix(o.Self, id.Owner()) && (len(owners) == 0 || o.knows(id)) {
		return nil, nil
	}

	if len(owners) == 0 && o.AwaitTakeover != nil {
		o.AwaitTakeover(ctx, id)
		owners, known = OwnersOf(o.Members(), id)
	}

	if len(owners) == 0 {
		status := http.StatusNotFound
		if known {
			status = http.StatusServiceUnavailable
		}
		return nil, o.away(id, status, notInPool)
	}

	if err := o.MayAsk(); err != nil {
		return nil, err
	}
	return &Remote{owners: o, nodes: owners, id: id}, nil
}

// isOnlyOwner reports whether this node is the only present member that could own id. It avoids
// copying the member list, because a job that runs on all hosts causes requests for each host.
func (o *Owners) isOnlyOwner(id tasks.ID) bool {
	owner := id.Owner()
	if o.Present == nil || !strings.HasPrefix(o.Self, owner) {
		return false
	}

	for m := range o.Present() {
		if !m.Self && strings.HasPrefix(m.ID, owner) {
			return false
		}
	}
	return true
}

// knows reports whether a task or run was submitted here.
func (o *Owners) knows(id tasks.ID) bool {
	if _, err := o.Master.Task(id); err == nil {
		return true
	}
	_, err := o.Master.Run(id)
	return err == nil
}

// away returns the error for a task whose owner cannot be asked.
func (o *Owners) away(id tasks.ID, status int, why string) error {
	if err := o.checkRemoved(id); err != nil {
		return err
	}

	name := ownerName(each(o.Members(), func(m membership.Member) api.Member { return api.Member{ID: m.ID, Name: m.Name} }), id)
	text := fmt.Sprintf("task %s was submitted on %s, which %s", id, name, why)
	if o.WaitHere != nil {
		text += o.WaitHere(id)
	}
	return &api.Error{Code: api.CodeOwnerAway, Status: status, Message: text}
}

// checkRemoved returns an error if the task's owner was removed from the pool. The error says that
// the task is unknown, so that clients and jobs don't wait for it.
func (o *Owners) checkRemoved(id tasks.ID) error {
	if o.Removed == nil {
		return nil
	}

	name, removed := o.Removed(id)
	if !removed {
		return nil
	}

	text := fmt.Sprintf("task %s was submitted on %s, which was removed from the pool; note: that host's tasks were stopped; hint: submit them again", id, name)
	return &api.Error{Code: api.CodeUnknownTask, Status: http.StatusNotFound, Message: text}
}

// OwnersOf returns the other nodes in the pool that may own a task. known reports that a
// member which has left or failed may be the owner.
func OwnersOf(members []membership.Member, id tasks.ID) (owners []string, known bool) {
	for _, m := range members {
		switch {
		case m.Self || !strings.HasPrefix(m.ID, id.Owner()):
		case m.Status.Present():
			owners = append(owners, m.ID)
		default:
			known = true
		}
	}
	return owners, known
}
