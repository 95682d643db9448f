package wire

import "github.com/scagent/scagent/tasks"

// AnnouncementHandler is implemented by a FromMaster that fetches inputs ahead. For others, the link skips these frames.
type AnnouncementHandler interface {
	// Announce names a task that the master will probably offer soon. An empty spec withdraws the announcement.
	// Announcements end with their link. The id of a run withdraws what Terms.Batch has announced.
	Announce(l *Link, id tasks.ID, spec []byte)
}

// SendAnnounce announces a task, or with an empty spec withdraws that. Older nodes ignore it.
func (l *Link) SendAnnounce(id tasks.ID, spec []byte) error {
	return l.send(func(b []byte) []byte { return appendAnnounce(b, id, spec) })
}

func appendAnnounce(b []byte, id tasks.ID, spec []byte) []byte {
	b, at := begin(b, typeAnnounce)
	b = append(b, id[:]...)
	b = append(b, spec...)
	return end(b, at)
}

// handleAnnounce decodes an announce frame and calls its handler. It returns false if the body is malformed.
func (l *Link) handleAnnounce(b []byte, to FromMaster) bool {
	d := decoder{b: b}
	id := d.id()
	if d.bad {
		return false
	}

	if h, ok := to.(AnnouncementHandler); ok {
		h.Announce(l, id, d.b)
	}
	return true
}
