package blob

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// MaxPeers is the most peers that a Report should return. With fewer, the sender is the next source after them.
const MaxPeers = 6

// maxFailedPeers is how many peers may fail before a download continues with the sender.
const maxFailedPeers = 2

// minSharedBytes is the size of the smallest blob that peers supply. For less, they are not worth the round trips.
const minSharedBytes = 128 << 10

// PeersHeader is in the first request for the data of a blob of up to a chunk, if peers may supply it. A sender that knows
// of some answers with the status 300, and the receiver then calls its Report. So a blob that only one node needs
// costs no report.
const PeersHeader = "Scagent-Peers"

// errAskPeers is the error for the status 300, see PeersHeader.
var errAskPeers = errors.New("other nodes have the blob")

// The next node of a chain waits for a whole piece. So the pieces of a download that is passed on take about pieceTime.
const (
	pieceTime           = 5 * time.Millisecond
	minPassedPieceBytes = 32 << 10
)

// speedBytes is about how many of the latest bytes the speed of a download covers.
const speedBytes = 32 << 20

// pace chooses the size of the pieces of a download that is passed on.
type pace struct {
	bytes int64
	took  time.Duration
}

// next notes a piece, and returns the size of the next one: a power of two.
func (p *pace) next(bytes int64, took time.Duration) int64 {
	p.bytes += bytes
	p.took += took
	if p.bytes > speedBytes {
		p.bytes /= 2
		p.took /= 2
	}

	// A piece is a small part of the measured data, because that may have come in one burst.
	most := p.bytes / max(int64(p.took/pieceTime), speedBytes/downloadPieceBytes/2)
	size := int64(minPassedPieceBytes)
	for size < downloadPieceBytes && 2*size <= most {
		size *= 2
	}
	return size
}

// notePiece passes on a piece that has arrived.
func (d *download) notePiece(bytes int64, took time.Duration) {
	if d.passed != nil {
		d.s.arrive(d.passed, d.size)
		d.piece = d.pace.next(bytes, took)
	}
}

// A receiveFunc makes one request for the rest of a blob, and returns nil when that is complete. The source is the URL
// of the blob at the sender or at a peer.
type receiveFunc func(ctx context.Context, source string) error

// receiveFromAny completes the blob from the peers, and then from the sender. For a small blob it asks the sender first,
// which may refer it to peers.
func (d *download) receiveFromAny(ctx context.Context, peers []string, receive receiveFunc) error {
	fromSender := func() error { return receive(ctx, d.from) }

	if askPeers := d.askPeers; askPeers != nil {
		if err := d.retry(ctx, fromSender); !errors.Is(err, errAskPeers) {
			return err
		}
		d.askPeers = nil
		peers = askPeers()
	}

	d.nearSender = len(peers) < MaxPeers

	hasSwitched := false // the file may have unchecked data of a peer that is no longer in use
	for failed := 0; len(peers) > 0 && failed < maxFailedPeers; {
		faster, err := d.receiveFromPeer(ctx, peers, receive)
		if err == nil || errors.Is(err, ErrFull) {
			return err
		}

		// Unchecked data stays unless it is wrong. Otherwise the nodes behind this one would wait while it arrives again.
		hasSwitched = !errors.Is(err, ErrCorrupt)
		if !hasSwitched {
			d.sums.rewind()
		}
		if err := d.cut(); err != nil {
			return err
		}

		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if faster == 0 && !errors.Is(err, ErrNotFound) { // that answer costs only a round trip
			failed++
		}
		peers = peers[max(faster, 1):]
	}

	if hasSwitched {
		err := d.checkSmall(d.retry(ctx, fromSender))
		if !errors.Is(err, ErrCorrupt) {
			return err
		}
		if err := d.rewind(); err != nil {
			return err
		}
	}
	return d.retry(ctx, fromSender)
}

// receiveFromPeer makes one request to the first peer. It ends the request if another source is faster, and
// then returns its index. The index of the sender is len(peers).
func (d *download) receiveFromPeer(ctx context.Context, peers []string, receive receiveFunc) (faster int, err error) {
	ctx, cancel := context.WithCancel(ctx)
	found := make(chan int)
	start := d.size
	go func() {
		faster := d.findFaster(ctx, peers, start)
		cancel()
		found <- faster
	}()

	err = d.checkSmall(receive(ctx, peers[0]))
	cancel()
	return <-found, err
}

// checkSmall compares a blob without marks with its hash, if its download has ended without an error.
func (d *download) checkSmall(err error) error {
	if err == nil && d.sums.want == nil && d.sums.hash() != d.name {
		return fmt.Errorf("%w: a peer sent data with the wrong hash", ErrCorrupt)
	}
	return err
}
