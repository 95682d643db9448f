package jobs

import (
	"context"
	"errors"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/ownership"
	"github.com/scagent/scagent/tasks/reuse"
)

// Extensions lists most of the methods that the service uses in addition to Backend. The agent's
// own backend implements all of them, but another program's backend may lack any of the embedded
// interfaces.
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

// These interfaces are embedded in Extensions.
type (
	sharedBackend interface {
		OwnedBy(owner ownership.Identity) Lister
		CancellingAs(user string) Canceller
	}
	attemptBackend interface {
		AttemptOutput(task tasks.ID, attempt uint32) ([]master.Event, error)
	}
	reusingBackend interface {
		APIFindReusable(ctx context.Context, s tasks.Submission, promise bool) (*reuse.Miss, error) // calls master.Master.FindReusable
	}
	rejoiningBackend interface {
		APIBatchOf(*master.Batch) api.Batch
	}
	tempBackend interface {
		// OpenTemp opens a temporary file on the worker that holds it. Any error is a
		// *tasks.TempError.
		OpenTemp(ctx context.Context, c *tasks.Content) (io.ReadSeekCloser, error)
		// OpenTempTree fetches small temporary files from the worker holder, packed as one tree of
		// blobs.
		OpenTempTree(ctx context.Context, holder string, hashes []string) (io.ReadCloser, error)
	}
	tokenBackend interface {
		// TokenHosts returns the ids of the workers that have only a worker token, not the full
		// secret.
		TokenHosts(ctx context.Context) map[string]bool
	}
	silenceBackend interface {
		// SilentWorkers returns the names of the workers that were running the given tasks or runs
		// and have stopped responding.
		SilentWorkers(ids []tasks.ID) []string
	}
	releaseBackend interface {
	}
	// retentionBackend exposes the master.Master methods of the same names.
	retentionBackend interface {
		Named(name string, owner ownership.Identity) []master.NamedJob
		Removal(run tasks.ID) *tasks.Removal
		Storage() master.Storage
	}
)

// limitBackend is one more optional interface for a backend. It isn't in Extensions because that is
// released, so no methods can be added to it.
type limitBackend interface {
	ChangeLimit(ctx context.Context, owner ownership.Identity, limit tasks.Limit) (int, error) // calls master.Master.ChangeLimit
}

// fullBackend wraps a Backend so that the service can call every extension. A missing extension
// returns a default value or an error.
type fullBackend struct {
	Backend
	tokenBackend
	silenceBackend
	releaseBackend
	packBackend

	// These are nil if the backend doesn't implement them. An operation that needs one then gets an
	// error from its accessor method, and so fails before it has any effect.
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

// backendDefaults substitutes for missing extensions that only add details to a response.
type backendDefaults struct{}

func (backendDefaults) TokenHosts(context.Context) map[string]bool { return nil }
func (backendDefaults) SilentWorkers([]tasks.ID) []string          { return nil }

// ownedBy returns a Lister that lists only the given owner's jobs.
func (b *fullBackend) ownedBy(owner ownership.Identity) (Lister, error) {
	if b.shared == nil {
		return nil, api.RejectParameter(api.OwnerParameter, "note: this agent doesn't record owners")
	}
	return b.shared.OwnedBy(owner), nil
}

// cancellerFor returns a Canceller that acts on behalf of the caller in ctx, if the backend
// distinguishes between users.
func (b *fullBackend) cancellerFor(ctx context.Context) Canceller {
	if b.shared == nil {
		return b.Backend
	}
	return b.shared.CancellingAs(CallerOf(ctx))
}

// attempts returns the extension that provides the output of earlier attempts, or an error if the
// backend lacks it.
func (b *fullBackend) attempts() (attemptBackend, error) {
	if b.attempt == nil {
		return nil, api.RejectParameter(api.AttemptParameter, "note: this agent doesn't keep earlier attempts")
	}
	return b.attempt, nil
}

// earlierResults returns the extension that finds reusable results, or an error if the backend
// lacks it.
func (b *fullBackend) earlierResults() (reusingBackend, error) {
	if b.reusing == nil {
		return nil, api.BadRequest("this agent can't look up earlier results; hint: submit the tasks instead")
	}
	return b.reusing, nil
}

// limitChanger returns the extension that changes a limit in all of an owner's jobs, or an error if
// the backend lacks it.
func (b *fullBackend) limitChanger() (limitBackend, error) {
	if b.limits == nil {
		return nil, api.BadRequest("this agent can't change a limit in all jobs at once; hint: change each job by its ID")
	}
	return b.limits, nil
}

// canRejoin reports whether the backend lets a client reconnect to its batch after a restart.
func (b *fullBackend) canRejoin() bool { return b.rejoining != nil }

// rejoiner returns the extension that reconnects a client to its batch, or an error if the backend
// lacks it.
func (b *fullBackend) rejoiner() (rejoiningBackend, error) {
	if !b.canRejoin() {
		return nil, api.BadRequest("this agent doesn't support rejoin")
	}
	return b.rejoining, nil
}

// tempFiles returns the extension that reads temporary files from workers, or an error if the
// backend lacks it.
func (b *fullBackend) tempFiles() (tempBackend, error) {
	if b.temp == nil {
		return nil, errors.ErrUnsupported
	}
	return b.temp, nil
}

// beginBatch calls APIBatch, and wraps the batch in a fullBatch.
func (b *fullBackend) beginBatch(target tasks.Target, options tasks.Options, limit int) (*fullBatch, *master.Follower, error) {
	batch, f, err := b.APIBatch(target, options, limit)
	if err != nil {
		return nil, nil, err
	}
	return adaptBatch(batch), f, nil
}
