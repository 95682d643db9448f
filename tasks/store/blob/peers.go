package blob

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// MaxPeers is the largest number of peers that a Report should return. If it returns fewer, the
// sender is taken to be the next source in the chain after them.
const MaxPeers = 6

// maxFailedPeers is how many peers may fail before a download continues with the sender.
const maxFailedPeers = 2

// minSharedBytes is the size of the smallest blob that peers supply. For less, they are not worth the round trips.
const minSharedBytes = 128 << 10

// PeersHeader tells the sender that peers may supply a blob of up to 4 MiB. It is set in the first
// request for the blob's data. A sender that knows of peers answers with status 300, and only then
// does the receiver call its Report. So a blob that only one node needs costs no report.
const PeersHeader = "Scagent-Peers"

// errAskPeers means that the sender answered a request with PeersHeader with status 300, because
// peers have the blob.
var errAskPeers = errors.New("other nodes have the blob")

// When a download is passed on to peers, the next node in the chain waits for each whole piece. So
// pieces are sized to take about pieceTime, but are at least minPassedPieceBytes.
const (
	pieceTime           = 5 * time.Millisecond
	minPassedPieceBytes = 32 << 10
)

// speedBytes is roughly how many of the latest bytes pace uses to estimate a download's speed.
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

	// Keep a piece to a small fraction of the measured data, which may have come in one burst.
	most := p.bytes / max(int64(p.took/pieceTime), speedBytes/downloadPieceBytes/2)
	size := int64(minPassedPieceBytes)
	for size < downloadPieceBytes && 2*size <= most {
		size *= 2
	}
	return size
}

// notePiece makes a received piece available to peers, and chooses the size of the next piece.
func (d *download) notePiece(bytes int64, took time.Duration) {
	if d.passed != nil {
		d.s.arrive(d.passed, d.size)
		d.piece = d.pace.next(bytes, took)
	}
}

// A receiveFunc makes one request for the rest of a blob, and returns nil if the blob is then
// complete. source is the blob's URL at the sender or at a peer.
type receiveFunc func(ctx context.Context, source string) error

// receiveFromAny downloads the rest of the blob from the first peer. If a peer fails or is silent
// for 30 s, it continues with the next peer, and finally with the sender. After a wrong span, it
// continues from the last good one.
//
// The marks always come from the sender. Unless a peer vouches for its data, each span is compared
// with the hash in its mark. Meanwhile the data is passed on to other nodes, which check it
// themselves.
//
// A blob of up to a span has no marks, and is compared with its hash. For such a blob, the sender
// is asked first, and may refer the download to peers.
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

	hasSwitched := false // the file may contain unchecked data from a peer that is no longer in use
	for failed := 0; len(peers) > 0 && failed < maxFailedPeers; {
		faster, err := d.receiveFromPeer(ctx, peers, receive)
		if err == nil || errors.Is(err, ErrFull) {
			return err
		}

		// Keep unchecked data unless it is known to be wrong. Otherwise the nodes behind this one
		// would have to wait while it is downloaded again.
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
		if faster == 0 && !errors.Is(err, ErrNotFound) { // a peer without the blob costs only a round trip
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

// checkSmall verifies the hash of a blob that has no marks. err is the download's result, and is
// returned as it is if it isn't nil.
func (d *download) checkSmall(err error) error {
	if err == nil && d.sums.want == nil && d.isNamedByHash() && !d.sums.isNamed(d.Name) {
		return fmt.Errorf("%w: a peer sent data with the wrong hash", ErrCorrupt)
	}
	return err
}
