package removal

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
)

// Path is the route on the port of an agent that Serve answers.
const Path = "/scagent/v1/removal"

const (
	maxExchangeBytes = 2 << 20
	exchangeTimeout  = 5 * time.Second
)

// exchange is the body of both the request and the response for Path. Both ends have proved their
// node keys.
type exchange struct {
	Claims secret.Claims `json:"claims"`          // proof of which secrets the sender has
	Grant  *grant        `json:"grant,omitempty"` // a removal for the receiver to adopt

	WantKnown bool `json:"want_known,omitempty"` // the request asks for Known

	// Only answers have the fields below.
	Known       []api.KnownHost `json:"known,omitempty"`        // the members whose keys the sender knows
	Refusal     string          `json:"refusal,omitempty"`      // why the sender has not adopted the grant of the request
	FileProblem string          `json:"file_problem,omitempty"` // the value for api.KnownHost.FileProblem

	// Removals lists the sender's newest removals if the two nodes have no secret in common, so
	// that split.go can detect a split.
	Removals []secret.Removal `json:"removals,omitempty"`
}

// message builds the exchange to send to node. It includes a grant if node's claims show that it
// needs one.
func (r *Remover) message(node string, claims secret.Claims) exchange {
	r.mu.Lock()
	defer r.mu.Unlock()

	accepted := r.conns.Keys.Chain()
	now := time.Now()
	return exchange{
		Claims: r.state.bases(accepted, now).Claims(r.conns.ID),
		Grant:  r.state.grantFor(node, claims, accepted, now),
	}
}

// Serve handles an exchange on Path. It accepts only nodes whose keys it knows.
func (r *Remover) Serve(w http.ResponseWriter, req *http.Request) {
	node, err := secret.KeyHolder(req.TLS)
	if err != nil || !r.recognizes(req.Context(), node) {
		http.Error(w, "expected the key of a known member", http.StatusForbidden)
		return
	}

	var in exchange
	if err := json.NewDecoder(http.MaxBytesReader(w, req.Body, maxExchangeBytes)).Decode(&in); err != nil {
		http.Error(w, "the request cannot be read", http.StatusBadRequest)
		return
	}

	var refusal error
	if r.applies(in.Grant, r.bases()) {
		refusal = r.consider(node, in.Grant)
	}

	out := r.message(node, in.Claims)
	out.FileProblem = r.rotation.FileProblem()
	if refusal != nil {
		out.Refusal = refusal.Error()
	}
	if in.WantKnown {
		out.Known = r.lastingHosts()
	}
	if len(in.Claims) > 0 && out.Grant == nil && !r.sharesSecret(in.Claims) {
		out.Removals = r.shownRemovals()
	}

	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(out) // an error means that the client is gone
}

// recognizes reports whether node is a known member, or is entitled to the secret of the newest
// removal.
func (r *Remover) recognizes(ctx context.Context, node string) bool {
	if r.hasKey(node) {
		return true
	}
	if _, listed := r.conns.Pool.Member(node); !listed || r.isAway() {
		return false
	}

	r.noteMembers(ctx) // the node may have joined after the last check
	return r.hasKey(node)
}

func (r *Remover) hasKey(node string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	if m, ok := r.state.Known[node]; ok {
		return !m.Shared
	}
	if len(r.state.Grants) == 0 {
		return false
	}
	_, isHeir := r.state.Grants[len(r.state.Grants)-1].Removal.Heir(node)
	return isHeir
}

// consider handles a grant that a member has sent. The error is for that member.
func (r *Remover) consider(from string, g *grant) error {
	if r.isAway() {
		return r.catchUp(map[string]*grant{from: g})
	}

	err := r.adopt(*g)
	if err != nil {
		r.conns.Logger.Warn("agent: can't apply a removal", "from", from, "err", err)
	}
	return err
}

// send makes one exchange with a known member.
func (r *Remover) send(ctx context.Context, node string, out exchange) (in exchange, err error) {
	timeout := exchangeTimeout
	if out.Grant != nil { // the receiver may ask other members first
		timeout *= 2
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	body, err := json.Marshal(out)
	if err != nil {
		return in, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+node+Path, bytes.NewReader(body))
	if err != nil {
		return in, err
	}

	transport := &http.Transport{
		DialContext:            func(context.Context, string, string) (net.Conn, error) { return r.dial(ctx, node) },
		DisableKeepAlives:      true,
		DisableCompression:     true,
		MaxResponseHeaderBytes: 8 << 10,
	}
	res, err := transport.RoundTrip(req)
	if err != nil {
		return in, err
	}
	defer res.Body.Close()

	if res.StatusCode != http.StatusOK {
		return in, fmt.Errorf("host %s responded with %s", node, res.Status)
	}
	if err := json.NewDecoder(io.LimitReader(res.Body, maxExchangeBytes)).Decode(&in); err != nil {
		return in, err
	}

	r.logSplit(node, in)
	return in, nil
}

// dial connects to a known member at its last known addresses. It doesn't use relays, because they
// require a shared secret.
func (r *Remover) dial(ctx context.Context, node string) (net.Conn, error) {
	r.mu.Lock()
	addrs := r.state.Known[node].Addrs
	r.mu.Unlock()

	if listed, err := r.conns.Pool.Endpoints(node); err == nil {
		unlisted := slices.DeleteFunc(slices.Clone(addrs), func(a netip.AddrPort) bool { return slices.Contains(listed, a) })
		addrs = slices.Concat(listed, unlisted)
	}
	if len(addrs) == 0 {
		return nil, errors.New("the member has no known address")
	}

	return membership.DialAny(ctx, addrs, func(ctx context.Context, addr string) (net.Conn, error) {
		return r.conns.Port.DialAs(ctx, port.SortHTTP, addr, r.conns.Keys.KeyOnlyClient(node))
	})
}

// visit asks a member which secrets it has, and then sends it the grant that it needs, if any. It
// returns the member's last response.
func (r *Remover) visit(ctx context.Context, node string) (exchange, error) {
	in, err := r.send(ctx, node, r.message(node, nil))
	if err != nil {
		return in, err
	}

	out := r.message(node, in.Claims)
	if out.Grant == nil {
		return in, nil
	}
	return r.send(ctx, node, out)
}

// pickNodes returns up to n of the ids, at random.
func pickNodes(ids []string, n int) []string {
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids[:min(len(ids), n)]
}

// visitAbsent contacts a few members that aren't responding to gossip, since they may have a
// different secret from this node. In a large pool, only a few randomly chosen nodes make these
// visits. A node that has received a packet with an unknown key (heardOtherKey) always makes them.
func (r *Remover) visitAbsent(alive int, heardOtherKey bool) {
	absent := slices.DeleteFunc(r.reachable(), func(id string) bool {
		m, _ := r.conns.Pool.Member(id)
		return m.Status == membership.Alive
	})
	if !heardOtherKey && !isVisitor(alive, len(absent)) {
		return
	}

	answers := forEachNode(pickNodes(absent, maxRoutine), func(id string) (exchange, error) { return r.visit(r.conns.Context, id) })

	for id, in := range answers {
		if r.applies(in.Grant, r.bases()) {
			r.catchUp(map[string]*grant{id: in.Grant})
		}
	}
}

// isVisitor decides at random whether this node should contact absent members. All members notice
// an absence at the same time, and a member that is merely slow couldn't cope with a handshake from
// each of them. A node that has missed a removal sees most members as absent, so it always contacts
// them.
func isVisitor(alive, absent int) bool {
	return rand.N(max(1, alive)) < meanVisitors*absent
}

// reachable returns the known members.
func (r *Remover) reachable() []string { return slices.Collect(maps.Keys(r.known())) }

// catchUp asks the known members for removals, and adopts the one that most of them have. offered has the grants
// that have already arrived, by sender. catchUp logs its error.
func (r *Remover) catchUp(offered map[string]*grant) error {
	offers := map[string]*grant{}
	maps.Copy(offers, offered)
	answers := forEachNode(pickNodes(r.reachable(), maxWitnesses), func(id string) (exchange, error) {
		return r.send(r.conns.Context, id, r.message(id, nil))
	})
	for id, in := range answers {
		if in.Grant != nil {
			offers[id] = in.Grant
		}
	}

	bases := r.bases()
	maps.DeleteFunc(offers, func(_ string, g *grant) bool { return !r.applies(g, bases) })

	// A node that has found a removal asks again at the next check, because a further one may follow.
	r.mu.Lock()
	r.away = len(offers) > 0 || r.countAlive() <= 1
	r.mu.Unlock()

	if len(offers) == 0 {
		return nil
	}

	g, err := mostWitnessed(offers)
	if err == nil {
		err = r.adopt(*g)
	}
	if err != nil {
		r.notAdopted.Do(func() { r.conns.Logger.Error("agent: can't apply a removal", "err", err) })
	}
	return err
}

// mostWitnessed returns the grant for the removal that the most members have, or an error if there
// is a tie. It prefers a grant with the full secret to one with only the worker token.
func mostWitnessed(offers map[string]*grant) (*grant, error) {
	witnesses := map[string]int{}
	grants := map[string]*grant{}
	for _, g := range offers {
		id := g.Removal.ID()
		witnesses[id]++
		if grants[id] == nil || g.Secret.Full() {
			grants[id] = g
		}
	}

	ids := slices.SortedFunc(maps.Keys(witnesses), func(a, b string) int { return witnesses[b] - witnesses[a] })
	if len(ids) > 1 && witnesses[ids[0]] == witnesses[ids[1]] {
		return nil, errors.New("the members are evenly split between different removals; hint: copy the secret file from a host that you trust, and restart this agent")
	}
	return grants[ids[0]], nil
}
