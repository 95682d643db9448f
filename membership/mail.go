package membership

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
)

const (
	retransmitMult     = 4    // how often a node sends a broadcast, for each decimal digit of the pool's size
	maxInbox           = 1024 // messages queued for OnMessage; further messages are dropped
	maxOutbox          = 256  // broadcasts being retransmitted; the most often sent are dropped first
	maxSeen            = 4096 // remembered ids of broadcasts, which detect duplicates
	leaveTimeout       = 2 * time.Second
	maxLeaveRecipients = 8 // members that receive a leave message directly, not only by gossip
)

// mail sends, retransmits and receives user messages.
type mail struct {
	pool    *Pool
	queue   *memberlist.TransmitLimitedQueue
	latest  *memberlist.TransmitLimitedQueue // the last BroadcastLatest message of each member
	version atomic.Uint64                    // of this node's last BroadcastLatest message
	inbox   chan userMessage                 // cap maxInbox; if full, new messages are dropped and counted
	seen    *lru.Cache[messageID, struct{}]  // ids of the last maxSeen broadcasts
}

func newMail(p *Pool) *mail {
	seen, _ := lru.New[messageID, struct{}](maxSeen) // fails only without a size
	return &mail{
		pool:   p,
		queue:  newBroadcastQueue(p),
		latest: newBroadcastQueue(p),
		inbox:  make(chan userMessage, maxInbox),
		seen:   seen,
	}
}

// placeholder is a message that is too large for any packet. It keeps a broadcast queue from ever
// becoming empty (see newBroadcastQueue).
var placeholder [1 << 16]byte

// newBroadcastQueue returns a queue that is never empty.
//
// memberlist restarts the numbering of a queue whenever it is empty, even for the moment in which it sends or replaces
// its only broadcast. Two broadcasts may then have the same number, and one of them is lost. The placeholder is never
// sent, so it stays in the queue, and Prune would drop it last.
func newBroadcastQueue(p *Pool) *memberlist.TransmitLimitedQueue {
	q := &memberlist.TransmitLimitedQueue{
		NumNodes:       func() int { return p.numAlive() + 1 },
		RetransmitMult: retransmitMult,
	}
	q.QueueBroadcast(newBroadcast(placeholder[:]))
	return q
}

// markSeen records the id of a broadcast and reports whether it was new.
func (m *mail) markSeen(id messageID) bool {
	seen, _ := m.seen.ContainsOrAdd(id, struct{}{})
	return !seen
}

// broadcast queues a message for gossip. sent is closed after its last transmission, or when the
// queue drops it.
func (m *mail) broadcast(encoded []byte) (sent <-chan struct{}) {
	b := newBroadcast(encoded)
	m.queue.QueueBroadcast(b)
	m.queue.Prune(maxOutbox + 1) // plus one for the placeholder
	m.pool.lull.end()
	return b.sent
}

// putLatest queues a BroadcastLatest message, in place of an earlier one of the same member.
func (m *mail) putLatest(msg *userMessage) {
	m.latest.QueueBroadcast(latestBroadcast{newBroadcast(msg.encode()), msg.from})
	m.pool.lull.end()
}

// broadcast is a memberlist.UniqueBroadcast.
type broadcast struct {
	message []byte
	once    sync.Once
	sent    chan struct{}
}

func newBroadcast(message []byte) *broadcast {
	return &broadcast{message: message, sent: make(chan struct{})}
}

func (b *broadcast) Invalidates(memberlist.Broadcast) bool { return false }
func (b *broadcast) Message() []byte                       { return b.message }
func (b *broadcast) Finished()                             { b.once.Do(func() { close(b.sent) }) }
func (b *broadcast) UniqueBroadcast()                      {}

// latestBroadcast is a memberlist.NamedBroadcast.
type latestBroadcast struct {
	*broadcast
	from string
}

func (b latestBroadcast) Name() string { return b.from }

// receive handles a message from memberlist, which may reuse b afterwards.
func (m *mail) receive(b []byte) {
	p := m.pool
	msg, ok := decodeUserMessage(slices.Clone(b))
	if !ok {
		p.counters.Add(guard.ReasonMessage)
		return
	}

	// Handle the message by type. A broadcast is passed on by gossip only the first time that it
	// arrives.
	switch msg.typ {
	case mailDirect:
	case mailAskFigures:
		p.answerSurvey(msg.from)
		return
	case mailFigures:
		p.receiveFigures(msg.from, msg.payload)
		p.surveys.noteAnswer(msg.from)
		return
	case mailLatest:
		p.mu.Lock()
		newer := p.roster.acceptLatest(msg.from, msg.version(), time.Now())
		p.mu.Unlock()
		if !newer {
			return
		}
		m.putLatest(&msg)
	default:
		if isNew := m.markSeen(msg.id); !isNew {
			return
		}
		m.broadcast(msg.encode())
	}

	if msg.typ == mailLeave {
		p.changeRoster(func(r *roster) {
			if name := string(msg.payload); name == msg.from {
				r.markLeaving(name, time.Now())
			} else {
				r.markRemoved(name, time.Now())
			}
		})
		return
	}

	if !wake.TryPut(m.inbox, msg) {
		p.counters.Add(guard.ReasonMessageQueue)
	}
}

// deliver calls OnMessage.
func (m *mail) deliver() {
	for {
		select {
		case <-m.pool.ctx.Done():
			return
		case msg := <-m.inbox:
			m.pool.config.OnMessage(msg.from[:guard.IDChars], msg.payload)
		}
	}
}

// newMessage returns a user message from this node. A broadcast gets a new random id.
func (p *Pool) newMessage(typ mailType, payload []byte) *userMessage {
	msg := &userMessage{typ: typ, from: p.roster.self, payload: payload}
	if !typ.isDirect() {
		rand.Read(msg.id[:])    // never fails, see crypto/rand
		p.mail.markSeen(msg.id) // ignore it when gossip returns it
	}
	return msg
}

// Send is for scagent's own use. It sends msg to the member with the given id in one UDP packet, or
// over TCP if UDP is blocked. Messages may be lost or reordered without an error. The error wraps
// [ErrMessageTooLarge] if msg exceeds [MaxSendBytes], [ErrUnknownMember] if there is no such
// member, or [ErrNotRunning] if the Pool isn't running.
func (p *Pool) Send(node string, msg []byte) error {
	if len(msg) > MaxSendBytes {
		return fmt.Errorf("%w: %d bytes, and the limit is %d", ErrMessageTooLarge, len(msg), MaxSendBytes)
	}

	m := p.view.get(node)
	if m == nil {
		return fmt.Errorf("send to %q: %w", node, ErrUnknownMember)
	}
	if !p.running() {
		return fmt.Errorf("send to %s: %w", m.ID, ErrNotRunning)
	}
	return p.sendMessage(m, p.newMessage(mailDirect, msg))
}

func (p *Pool) sendMessage(m *Member, msg *userMessage) error {
	at := GossipAddr(m.ID)
	to := &memberlist.Node{
		Name: guard.Name(m.ID, m.Boot),
		Addr: at.Addr().AsSlice(),
		Port: at.Port(),
		PMax: memberlist.ProtocolVersionMax, // makes memberlist add a checksum
	}

	if series, _ := p.tcpOnly.Get(to.Name, Forever); series.blocked {
		p.sendOverTCP(to, msg.encode())
		return nil
	}
	return p.list.SendBestEffort(to, msg.encode())
}

// Broadcast is for scagent's own use. It sends msg to all members by gossip. Nearly all of them
// receive it, usually within a second or two, and none receives it twice. The whole pool can send
// about a hundred broadcasts a second. The error wraps [ErrMessageTooLarge] if msg exceeds
// [MaxBroadcastBytes], or [ErrNotRunning] if the Pool isn't running.
func (p *Pool) Broadcast(msg []byte) error {
	if err := p.checkBroadcast(msg); err != nil {
		return err
	}
	p.mail.broadcast(p.newMessage(mailBroadcast, msg).encode())
	return nil
}

func (p *Pool) checkBroadcast(msg []byte) error {
	if len(msg) > MaxBroadcastBytes {
		return fmt.Errorf("%w: %d bytes, and the limit is %d", ErrMessageTooLarge, len(msg), MaxBroadcastBytes)
	}
	if !p.running() {
		return fmt.Errorf("broadcast: %w", ErrNotRunning)
	}
	return nil
}

// sendLeave broadcasts this node's leave message and leaves memberlist's pool.
func (p *Pool) sendLeave() error {
	leave := p.newMessage(mailLeave, []byte(p.roster.self))
	sent := p.mail.broadcast(leave.encode())
	others := p.Others()
	for _, m := range others[:min(len(others), maxLeaveRecipients)] {
		p.sendMessage(m, leave) // if it is lost, gossip still delivers the message
	}

	ctx, cancel := context.WithTimeout(p.ctx, leaveTimeout)
	defer cancel()
	if err := p.list.Leave(leaveTimeout); err != nil {
		return fmt.Errorf("membership: leave: %w", err)
	}
	if len(others) > 0 {
		wake.Wait(ctx, sent) // even if this times out, several members have been told directly
	}
	return nil
}

// version returns the version of a mailLatest message.
func (m *userMessage) version() uint64 { return binary.BigEndian.Uint64(m.id[:]) }

// BroadcastLatest is for scagent's own use. It sends msg to all members by gossip, replacing this
// node's earlier BroadcastLatest messages. Gossip therefore carries at most one such message per
// member, however many are sent, and a member ignores a message that arrives after a newer one. The
// size limit and the errors are the same as for [Pool.Broadcast].
func (p *Pool) BroadcastLatest(msg []byte) error {
	if err := p.checkBroadcast(msg); err != nil {
		return err
	}

	m := &userMessage{typ: mailLatest, from: p.roster.self, payload: msg}
	binary.BigEndian.PutUint64(m.id[:], p.mail.version.Add(1))
	p.mail.putLatest(m)
	return nil
}
