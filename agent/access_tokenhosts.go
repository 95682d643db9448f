package agent

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent/port"
)

// A submission waits for TokenHosts, so these constants limit how long it takes and how many
// connections it opens at once.
const (
	proofTimeout = 2 * time.Second
	maxProofs    = 32
)

// TokenHosts reports, by node ID, which workers have only a worker token rather than the full
// secret. It connects to them, because only a worker's certificate reveals this. The result is good
// enough for a warning, but may be incomplete: it misses workers that don't answer in time or that
// claim the master role.
func (b backend) TokenHosts(ctx context.Context) map[string]bool {
	if b.running() != nil || b.conns.Keys == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()

	var mu sync.Mutex
	found := map[string]bool{}

	var proofs errgroup.Group
	proofs.SetLimit(maxProofs)
	for _, m := range b.APIMembers() {
		mayHaveToken := slices.Contains(m.Roles, "worker") && !slices.Contains(m.Roles, "master")
		if !mayHaveToken || m.Self || m.Status != "alive" {
			continue
		}

		proofs.Go(func() error {
			tokenOnly := b.provesOnlyToken(ctx, m.ID)

			mu.Lock()
			defer mu.Unlock()
			found[m.ID] = tokenOnly
			return nil
		})
	}

	proofs.Wait()
	return found
}

func (b backend) provesOnlyToken(ctx context.Context, id string) bool {
	conn, err := b.conns.Dial(ctx, port.SortHTTP, id)
	if err != nil {
		return false
	}
	defer conn.Close()

	peer, err := b.conns.Keys.PeerOf(conn)
	return err == nil && !peer.Submit
}
