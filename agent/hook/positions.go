package hook

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"sync"

	"github.com/scagent/scagent/agent/feed"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// The file of positions is an array of maxPositions records. Integers are big-endian.
//
//	offset  size  field
//	0       1     version, now 1
//	1       11    key: a hash of this node, the hook, the sender, its boot, and whether the event is direct
//	12      8     number of the last event for which the hook has started
//	20      8     stamp: grows with each write, so the lowest is the least recently used
//	28      4     CRC-32 (IEEE) of the bytes before
//
// A record with another version or a wrong checksum is free, so damage costs only the records that
// it touches. The file gets its full size at the start and is overwritten in place, which on most
// file systems also works when the disk is full.
const (
	positionVersion = 1
	positionBytes   = 32

	// maxPositions is the number of records in the file. Each pair of hook and sender needs one,
	// and far fewer pairs are active in the ten seconds of events that a restart repeats. When all
	// records are taken, the least recently used one is replaced.
	maxPositions = 4096
)

type positionKey [11]byte

func keyOf(hookID string, o feed.Origin) positionKey {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q %q %t", hookID, o.Node, o.Boot, o.Direct))
	return positionKey(sum[:])
}

// position is a record of the file. The zero position is a free record.
type position struct {
	key    positionKey
	number uint64
	stamp  uint64
}

func (p position) encode() []byte {
	b := append([]byte{positionVersion}, p.key[:]...)
	b = binary.BigEndian.AppendUint64(b, p.number)
	b = binary.BigEndian.AppendUint64(b, p.stamp)
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// decodePosition decodes positionBytes bytes. It returns the zero position if they are invalid.
func decodePosition(b []byte) position {
	if b[0] != positionVersion || binary.BigEndian.Uint32(b[28:]) != crc32.ChecksumIEEE(b[:28]) {
		return position{}
	}

	return position{
		key:    positionKey(b[1:12]),
		number: binary.BigEndian.Uint64(b[12:]),
		stamp:  binary.BigEndian.Uint64(b[20:]),
	}
}

// positions remembers the events for which hooks have started. It logs its errors, because they
// must not stop a hook.
type positions struct {
	path string // if empty, nothing is remembered
	log  *slog.Logger

	// earlier contains the event numbers that load read from the file, and is constant afterwards.
	// Only these numbers make a hook skip an event, because the bus filters out duplicates while
	// the agent runs.
	earlier map[positionKey]uint64

	// mu guards the fields below. It is held while the file is written.
	mu        sync.Mutex
	records   []position // as in the file
	stamp     uint64     // the highest stamp in records
	isFailing bool       // the last write failed, and a warning was logged
}

func newPositions(path string, log *slog.Logger) *positions {
	return &positions{path: path, log: log, earlier: map[positionKey]uint64{}}
}

// load reads the file, and extends it to its full size. It must be called before the other methods.
func (p *positions) load() {
	if p.path == "" {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	const fileBytes = maxPositions * positionBytes
	b, _, err := home.ReadFile(p.path, fileBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.log.Warn("hook: can't read which events were handled, so hooks may run again for recent events", logs.Quoted("err", err))
	}

	p.records = make([]position, maxPositions)
	for i := range len(b) / positionBytes {
		record := decodePosition(b[i*positionBytes:])
		p.records[i] = record
		p.stamp = max(p.stamp, record.stamp)
		p.earlier[record.key] = max(p.earlier[record.key], record.number)
	}

	if len(b) < fileBytes {
		p.writeLocked(make([]byte, fileBytes-len(b)), len(b))
	}
}

// hasStarted reports whether the hook had already started for this event before the restart,
// according to the file that load read.
func (p *positions) hasStarted(hookID string, o feed.Origin) bool {
	if o.Number == 0 {
		return false
	}

	// Direct events arrive in any order, so a lower number may be new. One is sent again only if
	// the agent ended before it could confirm the event.
	last := p.earlier[keyOf(hookID, o)]
	if o.Direct {
		return o.Number == last
	}
	return o.Number <= last
}

// advance records that a hook is starting for an event. If the command then fails to start, the
// caller must call undo.
func (p *positions) advance(hookID string, o feed.Origin) (undo func()) {
	if p.path == "" || o.Number == 0 {
		return func() {}
	}

	key := keyOf(hookID, o)
	before := p.set(key, o.Number)
	return func() { p.set(key, before) }
}

// set stores the number for a key, and returns the previous one, or 0.
func (p *positions) set(key positionKey, number uint64) (before uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	i := p.indexLocked(key)
	if p.records[i].key == key {
		before = p.records[i].number
	}

	p.stamp++
	p.records[i] = position{key: key, number: number, stamp: p.stamp}
	p.writeLocked(p.records[i].encode(), i*positionBytes)
	return before
}

// indexLocked returns the index of the record for key. If there is none, it returns the first free
// record, or else the least recently used one.
func (p *positions) indexLocked(key positionKey) int {
	oldest := 0
	for i := range p.records {
		if p.records[i].key == key {
			return i
		}
		if p.records[i].stamp < p.records[oldest].stamp {
			oldest = i
		}
	}
	return oldest
}

// writeLocked writes to the file, and warns about the first of a series of failures.
func (p *positions) writeLocked(b []byte, offset int) {
	err := writeAt(p.path, b, offset)
	if err != nil && !p.isFailing {
		p.log.Warn("hook: can't record which events were handled, so hooks may run again for recent events after a restart", logs.Quoted("err", err))
	}
	p.isFailing = err != nil
}

// writeAt writes b to the file at offset. It opens the file each time, so that a deleted file is
// created again.
func writeAt(path string, b []byte, offset int) error {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}

	_, err = f.WriteAt(b, int64(offset))
	return errors.Join(err, f.Close())
}
