package wire

import (
	"net"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

// orderChecker checks that offers arrive in order. It sometimes pauses.
type orderChecker struct {
	FromMaster
	t    *testing.T
	next uint32
	done chan struct{}
}

func (*orderChecker) LinkDown(*Link) int { return 0 }

const directOffers = 5000

func (w *orderChecker) Offer(_ *Link, o *Offer) {
	if o.Index != w.next {
		w.t.Errorf("offer %d came, want %d", o.Index, w.next)
	}
	if w.next++; w.next%1000 == 1 {
		time.Sleep(20 * time.Millisecond) // the socket's buffers are full meanwhile
	}
	if w.next == directOffers {
		close(w.done)
	}
}

// awaitIdleWriter returns when the writer of l has had nothing to do for longer than directAfter.
func awaitIdleWriter(l *Link) {
	for idle := false; !idle; time.Sleep(2 * directAfter) {
		l.mu.Lock()
		idle = l.err != nil || l.waiting && len(l.control) == 0 && !l.pingDue
		l.mu.Unlock()
	}
}

// A sender writes a frame itself, fully or in part, or leaves it to the writer. In each case, all
// frames arrive in the order in which they were sent.
func TestFramesWrittenBySendersKeepOrder(t *testing.T) {
	w := &orderChecker{t: t, done: make(chan struct{})}
	l, _ := tcpPair(t, &countMaster{}, w)
	if err := l.Conn().(*net.TCPConn).SetWriteBuffer(4 << 10); err != nil {
		t.Fatal(err)
	}
	o := Offer{Slots: 1, Spec: AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{string(make([]byte, 200))}})}
	for i := range uint32(directOffers) {
		o.Index, o.Key = i, testKey(byte(i))
		if i%1000 < 2 { // the first frame after a long write goes to the writer, the second does not
			awaitIdleWriter(l)
		}
		if err := l.SendOffer(&o); err != nil {
			t.Fatal(err)
		}
		if i%7 != 0 {
			for start := time.Now(); time.Since(start) < 2*directAfter; { // the link is idle for a while
			}
		}
	}
	select {
	case <-w.done:
	case <-time.After(30 * time.Second):
		t.Fatalf("%d of %d offers arrived", w.next, directOffers)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.directWrites == 0 || l.directWrites == l.writes {
		t.Errorf("%d of %d writes were made by senders, want some", l.directWrites, l.writes)
	}
}
