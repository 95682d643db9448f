package session

import (
	"context"
	"time"
)

// outageLimit is how long a session waits for a failed node to come back. TCP keep-alive gives up
// soon after that. Keys typed during an outage are delivered when TCP retransmits them, which can
// take as long again as the outage.
const outageLimit = 2 * time.Minute

// whileExpected returns the context for a session with node. It is canceled when node leaves the
// pool, or has been failed for too long. If only the node's agent exits, no timeout is needed,
// because its host closes the connection.
func (s *Service) whileExpected(ctx context.Context, node string) (context.Context, context.CancelFunc) {
	if s.FixedLease {
		return s.Conns.WhilePresent(ctx, node)
	}
	return s.Conns.WhileExpected(ctx, node, outageLimit)
}
