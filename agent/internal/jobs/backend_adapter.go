package jobs

import (
	"context"
	"errors"
	"io"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/ownership"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/store/release"
)

// Extensions has the methods that the service uses beyond Backend. The agent's own backend has all of them. The backend
// of another program may lack any part.
type Extensions interface {
	sharedBackend
	attemptBackend
	reusingBackend
	rejoiningBackend
	tempBackend
	tokenBackend
	silenceBackend
	releaseBackend
	retentionBackend
}

// Parts of Extensions.
type (
	sharedBackend interface {
		OwnedBy(owner ownership.Identity) Lister
		CancellingAs(user string) Canceller
	}
	attemptBackend interface {
		AttemptOutput(task tasks.ID, attempt uint32) ([]master.Event, error)
	}
	reusingBackend interface {
		APIFindReusable(ctx context.Context, s tasks.Submission, promise bool) (*reuse.Miss, error) // see master.Master.FindReusable
	}
	rejoiningBackend interface {
		APIBatchOf(*master.Batch) schema.Batch
	}
	tempBackend interface {
		// OpenTemp opens a content at its holder. The error is a *tasks.TempError.
		OpenTemp(ctx context.Context, c *tasks.Content) (io.ReadSeekCloser, error)
		// OpenTempTree returns a tree of blobs with the small contents that a holder has.
		OpenTempTree(ctx context.Context, holder string, hashes []string) (io.ReadCloser, error)
	}
	tokenBackend interface {
		// TokenHosts returns the ids of the workers that prove only a worker token.
		TokenHosts(ctx context.Context) map[string]bool
	}
	silenceBackend interface {
		// SilentWorkers returns the names of the silent workers of tasks or runs.
		SilentWorkers(ids []tasks.ID) []string
	}
	releaseBackend interface {
		ReleaseOf(run tasks.ID) release.Number // see master.Master.ReleaseOf
	}
	// retentionBackend has these methods of master.Master.
	retentionBackend interface {
		Named(name string, owner ownership.Identity) []master.NamedJob
		Removal(run tasks.ID) *tasks.Removal
		Storage() master.Storage
	}
)

// limitBackend is a further optional part of a backend. Extensions is released, and cannot grow.
type limitBackend interface {
	ChangeLimit(ctx context.Context, owner ownership.Identity, limit tasks.Limit) (int, error) // see master.Master.ChangeLimit
}

// fullBackend is the backend as the service sees it: a Backend with a default or an error for each missing extension.
type fullBackend struct {
	Backend
	tokenBackend
	silenceBackend
	releaseBackend
	packBackend

	// A missing part is nil here. Its method below returns an error, so an operation fails before it has any effect.
	shared    sharedBackend
	attempt   attemptBackend
	reusing   reusingBackend
	rejoining rejoiningBackend
	temp      tempBackend
	retention retentionBackend
	limits    limitBackend
}

func adaptBackend(b Backend) *fullBackend {
	return &fullBackend{
		Backend:        b,
		tokenBackend:   extension[tokenBackend](b, backendDefaults{}),
		silenceBackend: extension[silenceBackend](b, backendDefaults{}),
		releaseBackend: extension[releaseBackend](b, backendDefaults{}),
		packBackend:    extension[packBackend](b, backendDefaults{}),

		shared:    extension[sharedBackend](b, nil),
		attempt:   extension[attemptBackend](b, nil),
		reusing:   extension[reusingBackend](b, nil),
		rejoining: extension[rejoiningBackend](b, nil),
		temp:      extension[tempBackend](b, nil),
		retention: extension[retentionBackend](b, nil),
		limits:    extension[limitBackend](b, nil),
	}
}

// extension returns released if it implements T, and otherwise fallback.
func extension[T any](released any, fallback T) T {
	if extended, ok := released.(T); ok {
		return extended
	}
	return fallback
}

// backendDefaults stands in for the extensions that only add details to an answer.
type backendDefaults struct{}

func (backendDefaults) TokenHosts(context.Context) map[string]bool { return nil }
func (backendDefaults) SilentWorkers([]tasks.ID) []string          { return nil }
func (backendDefaults) ReleaseOf(tasks.ID) release.Number          { return 0 }

// ownedBy returns the lists of one owner.
func (b *fullBackend) ownedBy(owner ownership.Identity) (Lister, error) {
	if b.shared == nil {
		return nil, schema.RejectParameter(schema.OwnerParameter, "note: this agent doesn't record owners")
	}
	return b.shared.OwnedBy(owner), nil
}

// cancellerFor returns the part that stops tasks, in the name of the caller if the backend tells users apart.
func (b *fullBackend) cancellerFor(ctx context.Context) Canceller {
	if b.shared == nil {
		return b.Backend
	}
	return b.shared.CancellingAs(CallerOf(ctx))
}

// attempts returns the part that has the output of earlier attempts.
func (b *fullBackend) attempts() (attemptBackend, error) {
	if b.attempt == nil {
		return nil, schema.RejectParameter(schema.AttemptParameter, "note: this agent doesn't keep earlier attempts")
	}
	return b.attempt, nil
}

// earlierResults returns the part that finds reusable results.
func (b *fullBackend) earlierResults() (reusingBackend, error) {
	if b.reusing == nil {
		return nil, schema.BadRequest("this agent can't look up earlier results; hint: submit the tasks instead")
	}
	return b.reusing, nil
}

// limitChanger returns the part that changes a limit in all jobs of an owner.
func (b *fullBackend) limitChanger() (limitBackend, error) {
	if b.limits == nil {
		return nil, schema.BadRequest("this agent can't change a limit in all jobs at once; hint: change each job by its ID")
	}
	return b.limits, nil
}

// canRejoin reports whether batches may outlast a restart.
func (b *fullBackend) canRejoin() bool { return b.rejoining != nil }

// rejoiner returns the part that gives a batch back to its client.
func (b *fullBackend) rejoiner() (rejoiningBackend, error) {
	if !b.canRejoin() {
		return nil, schema.BadRequest("this agent doesn't support rejoin")
	}
	return b.rejoining, nil
}

// tempFiles returns the part that reaches the files which stay on workers.
func (b *fullBackend) tempFiles() (tempBackend, error) {
	if b.temp == nil {
		return nil, errors.ErrUnsupported
	}
	return b.temp, nil
}

// beginBatch is APIBatch with an adapted batch.
func (b *fullBackend) beginBatch(target tasks.Target, options tasks.Options, limit int) (*fullBatch, *master.Follower, error) {
	batch, f, err := b.APIBatch(target, options, limit)
	if err != nil {
		return nil, nil, err
	}
	return adaptBatch(batch), f, nil
}
