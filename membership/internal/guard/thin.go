package guard

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// Thin removes announcements of live processes from a packet that memberlist sends. It calls keep for each of
// them. It returns nil if no message remains, and does not change b.
func (g *Guard) Thin(b []byte, keep func(name string, incarnation uint32) bool) []byte {
	body := g.bodyOf(b)

	var kept [][]byte
	removed := false
	eachMessage(body, func(part []byte) error { // never fails for memberlist's own packets
		m, ok := announcementOf(part)
		wanted := !ok || keep(m.Node, m.Incarnation)
		if wanted {
			kept = append(kept, part)
		} else {
			removed = true
		}
		return nil
	})

	switch {
	case !removed:
		return b
	case len(kept) == 0:
		return nil
	}

	body = encodeCompound(kept)
	checksum := binary.BigEndian.AppendUint32([]byte{byte(MsgCRC)}, crc32.ChecksumIEEE(body))
	return slices.Concat(g.Label, checksum, body)
}

// announcementOf decodes a message if it announces a live process.
func announcementOf(message []byte) (m alive, ok bool) {
	if !isAnnouncement(message) {
		return m, false
	}
	_, err := decodeFields(message[1:], &m)
	return m, err == nil
}
