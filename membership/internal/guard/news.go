package guard

import "bytes"

// HasNews reports whether a valid packet contains an announcement, a suspicion or a death report.
func (g *Guard) HasNews(packet []byte) (found bool) {
	eachMessage(g.bodyOf(packet), func(m []byte) error { // never fails for a valid packet
		if isAnnouncement(m) || isSuspicion(m) || isDeathReport(m) {
			found = true
		}
		return nil
	})
	return found
}

func isSuspicion(message []byte) bool {
	return len(message) > 0 && MessageType(message[0]) == MsgSuspect
}

// bodyOf returns a valid packet without its label and checksum.
func (g *Guard) bodyOf(packet []byte) []byte {
	body, _ := bytes.CutPrefix(packet, g.Label)
	if hasChecksum(body) {
		return body[checksumBytes:]
	}
	return body
}
