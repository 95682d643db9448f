package guard

import (
	"encoding/binary"
	"hash/maphash"
	"maps"
	"sync"
	"time"
)

// An echo is a received announcement that this node is already gossiping itself. Each node receives
// each announcement about as often as it retransmits it, which is 16 times in a pool of a thousand.
// memberlist ignores echoes, but only after it and the guard have decoded them. To save that work,
// the guard recognizes them by their bytes, and drops them first.

// echoTime is how long a sent announcement is remembered. It is shorter than the time for which memberlist keeps a
// dead node. After that time the same announcement would be news again.
const echoTime = 10 * time.Second

var echoSeed = maphash.MakeSeed()

// echoes remembers the announcements and death reports that memberlist has sent. The rate of gossip bounds their number.
type echoes struct {
	mu      sync.Mutex // guards the fields below
	sentAt  map[uint64]time.Time
	sweptAt time.Time
}

func isAnnouncement(message []byte) bool {
	return len(message) > 0 && MessageType(message[0]) == MsgAlive
}

func isDeathReport(message []byte) bool {
	return len(message) > 0 && MessageType(message[0]) == MsgDead
}

// noteSent records the announcements and death reports in an outgoing packet, and returns the ones
// that weren't sent recently.
func (e *echoes) noteSent(body []byte, now time.Time) (fresh [][]byte) {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.sweepLocked(now)
	eachMessage(body, func(m []byte) error { // never fails for memberlist's own packets
		if !isAnnouncement(m) && !isDeathReport(m) {
			return nil
		}

		if e.sentAt == nil {
			e.sentAt = make(map[uint64]time.Time)
		}

		hash := maphash.Bytes(echoSeed, m)
		if _, sent := e.sentAt[hash]; !sent {
			fresh = append(fresh, m)
		}
		e.sentAt[hash] = now
		return nil
	})
	return fresh
}

func (e *echoes) sweepLocked(now time.Time) {
	if now.Sub(e.sweptAt) < echoTime {
		return
	}
	e.sweptAt = now

	maps.DeleteFunc(e.sentAt, func(_ uint64, at time.Time) bool { return now.Sub(at) >= echoTime })
	if len(e.sentAt) == 0 {
		e.sentAt = nil // an empty map keeps its memory
	}
}

func (e *echoes) isEchoLocked(message []byte, now time.Time) bool {
	if !isAnnouncement(message) {
		return false
	}

	at, sent := e.sentAt[maphash.Bytes(echoSeed, message)]
	return sent && now.Sub(at) < echoTime
}

// remove returns the messages of a packet without the echoes, in the memory of body. ok is false if it had only echoes.
// A malformed body is returned unchanged.
func (e *echoes) remove(body []byte, now time.Time) (rest []byte, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()

	var kept [][]byte
	found := false
	err := eachMessage(body, func(m []byte) error {
		if e.isEchoLocked(m, now) {
			found = true
		} else {
			kept = append(kept, m)
		}
		return nil
	})

	switch {
	case err != nil, !found:
		return body, true
	case len(kept) == 0:
		return nil, false
	}
	return body[:copy(body, encodeCompound(kept))], true
}

// encodeCompound returns a compound message of at most 255 parts.
func encodeCompound(parts [][]byte) []byte {
	b := []byte{byte(MsgCompound), byte(len(parts))}
	for _, part := range parts {
		b = binary.BigEndian.AppendUint16(b, uint16(len(part)))
	}
	for _, part := range parts {
		b = append(b, part...)
	}
	return b
}
