package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

// With keepers, detached jobs belong to the member pool, see package keeper. An agent forwards their submissions to
// it, and adds its jobs to lists. The member pool fetches the contents of a submission from that agent before it answers.

// PoolPrefix is the prefix of the routes of Owners.PoolHandler.
const PoolPrefix = ownedPrefix + "/v1/"

const (
	// userHeader has the user of a forwarded request, escaped as in a query.
	userHeader = "Scagent-User"
	// poolPatience is how long a request waits for the next leader of the keepers.
	poolPatience = 8 * time.Second
	// poolTimeout bounds a question to the member pool, whose host may be gone without a word.
	poolTimeout = time.Second
	// poolListTimeout bounds a list of the member pool.
	poolListTimeout = 5 * time.Second
)

// PoolOf returns the member pool, which may have failed. kept reports whether the pool has keepers.
func PoolOf(members []membership.Member) (pool membership.Member, kept bool) {
	for _, m := range members {
		if m.Traits.Has(membership.Replicated) && m.Status != membership.Left && !pool.Status.Present() {
			pool, kept = m, true
		}
		kept = kept || m.Traits.Has(membership.Keeper) && m.Status.Present()
	}
	return pool, kept
}

// awaitPool returns the id of the member pool as soon as it answers, or "" if the pool has no keepers.
func (o *Owners) awaitPool(ctx context.Context) (string, error) {
	for began := time.Now(); ; {
		pool, kept := PoolOf(o.Members())
		if !kept || o.Keeping == nil {
			return "", nil
		}
		if pool.Status.Present() && o.get(ctx, pool.ID, "/v1/ready", poolTimeout, nil) == nil {
			return pool.ID, nil
		}
		if time.Since(began) > poolPatience || !wake.Wait(ctx, time.After(poolPatience/80)) {
			why := cmp.Or(o.Keeping.Keepers(ctx).Problem, "the member pool is not reached from this host, see: scagent doctor")
			return "", &Error{CodeNoMajority, why, http.StatusServiceUnavailable}
		}
	}
}

// get asks a node, and decodes the answer unless out is nil.
func (o *Owners) get(ctx context.Context, node, path string, timeout time.Duration, out any) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+node+ownedPrefix+path, nil)
	if err != nil {
		return err
	}
	res, err := o.PoolTransport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	switch {
	case err == nil && res.StatusCode != http.StatusOK:
		return errors.New(res.Status)
	case err != nil || out == nil:
		return err
	}
	return json.Unmarshal(b, out)
}

// submitToPool forwards a submission if the pool has keepers, and reports whether it has. keep is the option.
func (o *Owners) submitToPool(w http.ResponseWriter, r *http.Request, keep string, body func() io.Reader) (forwarded bool, err error) {
	if o == nil || keep == KeepHere {
		return false, nil
	}
	pool, err := o.awaitPool(r.Context())
	if e := (*Error)(nil); errors.As(err, &e) && e.Code == CodeNoMajority {
		e.Message = "the job was not accepted: " + e.Message + "; to keep it on this host, add: -keep here"
	}
	if pool == "" {
		return err != nil, err
	}
	_, err = o.ask(w, r, o.PoolTransport, body(), pool, true)
	if err != nil {
		err = &Error{CodeNoMajority, "the leader of the keepers was lost meanwhile, and the next one may have the job all the same; see: scagent tasks", http.StatusServiceUnavailable}
	}
	return true, err
}

// poolOwns reports whether a task or run may belong to the member pool.
func (o *Owners) poolOwns(id tasks.ID) bool {
	members := o.Members()
	pool, kept := PoolOf(members)
	if pool.ID == "" { // this node has not met it yet
		return kept && !slices.ContainsFunc(members, func(m membership.Member) bool { return strings.HasPrefix(m.ID, id.Owner()) })
	}
	return strings.HasPrefix(pool.ID, id.Owner())
}

// askPool gets a path of the member pool, if that is there.
func askPool[T any](ctx context.Context, o *Owners, path string) (answer T, ok bool) {
	if o == nil || o.Keeping == nil {
		return answer, false
	}
	if pool, _ := PoolOf(o.Members()); pool.Status.Present() {
		ok = o.get(ctx, pool.ID, path, poolListTimeout, &answer) == nil
	}
	return answer, ok
}

// byAge sorts a list with ids of several nodes, the oldest first.
func byAge[T any](list []T, id func(*T) tasks.ID) []T {
	slices.SortFunc(list, func(a, b T) int { return id(&a).CompareAge(id(&b)) })
	return list
}

// PoolHandler serves the submissions and lists of other nodes at the member pool. fetch returns a content of a node.
func (o *Owners) PoolHandler(b Backend, ready func() bool, fetch func(ctx context.Context, node, hash string) (io.ReadCloser, error)) http.Handler {
	served := o.serve(newHandler(b, Options{Ready: ready}, (*handler).pooled, nil))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m, known := o.Sender(r)
		if !ready() || !known && r.URL.Path == PoolPrefix+"ready" { // a node that has just joined waits, see awaitPool
			writeError(w, errNotUp)
			return
		}
		user, _ := url.QueryUnescape(r.Header.Get(userHeader)) // an invalid one is unknown
		s := &sender{node: m.ID, user: user, fetch: fetch}
		defer func() {
			for _, hash := range s.fetched { // accepted tasks hold them
				b.DropBlob(hash)
			}
		}()
		http.NewResponseController(w).SetReadDeadline(time.Time{}) // the inputs of a run come as they are read
		served.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), userKey{}, s)))
	})
}

// pooled returns the routes of the member pool.
func (h *handler) pooled() []route {
	return append(append(h.owned(), h.jobRoutes()...), route{"GET", "/v1/ready", h.readyz, nil})
}

// sender is the node that has forwarded a submission.
type sender struct {
	node, user string
	fetch      func(ctx context.Context, node, hash string) (io.ReadCloser, error)
	fetched    []string // hashes
}

// User implements userConn.
func (s *sender) User() string { return s.user }

// senderOf returns the sender of a forwarded submission, or nil.
func senderOf(ctx context.Context) *sender {
	s, _ := ctx.Value(userKey{}).(*sender)
	return s
}

// copyBlob copies a content of the sender to the backend.
func (s *sender) copyBlob(ctx context.Context, b Backend, hash string) error {
	body, err := s.fetch(ctx, s.node, hash)
	if err != nil {
		return err
	}
	defer body.Close()
	got, _, err := b.PutBlob(ctx, body)
	if err == nil {
		s.fetched = append(s.fetched, got)
	}
	return err
}

// jsonBody returns a function that returns v as JSON.
func jsonBody(v any) func() io.Reader {
	return func() io.Reader {
		b, _ := json.Marshal(v) // it was parsed from JSON
		return bytes.NewReader(b)
	}
}
