package wire

import (
	"encoding/binary"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/holdings"
)

// MaxInventory is the most entries in an inventory, which is a worker's list of its cached
// contents.
const MaxInventory = 4096

// CacheHandler is implemented by a FromMaster that caches contents. If it isn't implemented, the
// link skips these frames.
type CacheHandler interface {
	// AskInventory requests a list of the worker's cached contents, with no more than most entries.
	AskInventory(l *Link, most int)
	// Hashed tells the worker the hash of an output file that the master has fetched.
	Hashed(l *Link, name, hash string)
}

// InventoryHandler is implemented by a FromWorker that asks for inventories.
type InventoryHandler interface {
	// Inventory lists the cached contents that the worker used most recently.
	Inventory(l *Link, keys []holdings.Key)
}

// SendAskInventory asks a worker which contents it holds.
func (l *Link) SendAskInventory(most int) error {
	return l.send(func(b []byte) []byte { return appendAskInventory(b, most) })
}

// SendInventory answers with at most MaxInventory keys.
func (l *Link) SendInventory(keys []holdings.Key) error {
	return l.send(func(b []byte) []byte { return appendInventory(b, keys) })
}

// SendHashed tells a worker the hash of an output file, before the ack of its result.
func (l *Link) SendHashed(name, hash string) error {
	return l.send(func(b []byte) []byte { return appendHashed(b, name, hash) })
}

func appendAskInventory(b []byte, most int) []byte {
	b, at := begin(b, typeAskInventory)
	b = binary.BigEndian.AppendUint32(b, uint32(most))
	return end(b, at)
}

func appendInventory(b []byte, keys []holdings.Key) []byte {
	b, at := begin(b, typeInventory)
	for _, k := range keys {
		b = append(b, k[:]...)
	}
	return end(b, at)
}

func appendHashed(b []byte, name, hash string) []byte {
	b, at := begin(b, typeHashed)
	b = appendBytes(b, name)
	b = appendBytes(b, hash)
	return end(b, at)
}

func (l *Link) handleAskInventory(most uint32, to FromMaster) {
	if h, ok := to.(CacheHandler); ok {
		h.AskInventory(l, int(min(most, MaxInventory)))
	}
}

// handleInventory decodes an inventory frame and calls its handler. It returns false if the body is malformed.
func (l *Link) handleInventory(b []byte, to FromWorker) bool {
	const size = len(holdings.Key{})
	if len(b)%size != 0 || len(b) > MaxInventory*size {
		return false
	}

	var keys []holdings.Key
	for k := range slices.Chunk(b, size) {
		keys = append(keys, holdings.Key(k))
	}

	if h, ok := to.(InventoryHandler); ok {
		h.Inventory(l, keys)
	}
	return true
}

// handleHashed decodes a hashed frame and calls its handler. It returns false if the body is malformed.
func (l *Link) handleHashed(b []byte, to FromMaster) bool {
	d := decoder{b: b}
	name := d.text()
	hash := d.text()
	if !d.done() {
		return false
	}

	if h, ok := to.(CacheHandler); ok && tasks.IsHash(hash) {
		h.Hashed(l, name, hash)
	}
	return true
}
