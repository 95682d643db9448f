package jobs

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/store/blob"
)

// MaxTaskBytes limits the JSON of a submission, of a retry, and of one task of a batch.
const MaxTaskBytes = 16 << 20

// Config connects a Service to the pool. With the zero Config it knows only the jobs of its Backend.
type Config struct {
	// Locate returns the owner of a job, or nil if that is this agent, as Owners.Locate does. By
	// default, all jobs are taken to be this agent's.
	Locate func(ctx context.Context, id tasks.ID) (*Remote, error)
	// Owners returns the Owners through which the keepers are reached, or nil. By default, this
	// agent stores all new jobs itself.
	Owners func() *Owners
	// Layers returns the store that caches image layers and large inputs, or nil. By default, they
	// are stored as ordinary blobs.
	Layers func() *blob.Store
	// Temporary means that no later agent will open the Layers store.
	Temporary bool
	// ResolveImage fetches an image that a task names by a reference. Default: such a task is rejected.
	ResolveImage api.ImageResolver
}

// Service implements the operations on jobs. It has no state of its own, and is safe for concurrent
// use. Each operation gets its caller from the context (see WithCaller).
type Service struct {
	backend Backend
	cfg     Config
}

// New returns the service of an agent.
func New(backend Backend, cfg Config) *Service {
	if cfg.Locate == nil {
		cfg.Locate = func(context.Context, tasks.ID) (*Remote, error) { return nil, nil }
	}
	if cfg.Owners == nil {
		cfg.Owners = func() *Owners { return nil }
	}
	if cfg.Layers == nil {
		cfg.Layers = func() *blob.Store { return nil }
	}
	return &Service{backend: backend, cfg: cfg}
}

// Ref identifies the run, task or job that an operation applies to.
type Ref struct {
	ID tasks.ID // of a run or a task
	// Rounds makes the id of a job's first run, or of one of its tasks, cover the retries too.
	Rounds bool
}

// Job returns the Ref of a job with all its rounds, or of one task of that job.
func Job(id tasks.ID) Ref { return Ref{ID: id, Rounds: true} }

// atOwner runs an operation on the node that stores the job. If that is this agent, it calls here.
// Otherwise, it sends c to the owner and decodes the response.
func atOwner[T any](ctx context.Context, svc *Service, c call, here func() (T, error)) (none T, _ error) {
	owner, err := svc.cfg.Locate(ctx, c.ref.ID)
	if err != nil {
		return none, err
	}
	if owner == nil {
		return here()
	}

	answer, err := decodeAnswer[T](owner.do(ctx, c))
	return answer.Value, err
}

// unknown replaces tasks.ErrUnknown with an error for users that mentions id. Other errors are
// returned unchanged.
func (svc *Service) unknown(id tasks.ID, err error) error {
	if !errors.Is(err, tasks.ErrUnknown) {
		return err
	}

	text := "no job on " + ownerName(svc.backend.APIMembers(), id) + " matches " + id.String()
	if removal := cmp.Or(svc.removalOf(id), svc.removalOf(taskid.Plus(id, -1))); removal != nil { // a single task's id is its run's id plus 1
		text += "; note: it was removed " + removal.String()
	} else {
		text += "; note: old jobs are removed automatically"
	}
	return &api.Error{Code: api.CodeUnknownTask, Message: text, Status: http.StatusNotFound}
}
