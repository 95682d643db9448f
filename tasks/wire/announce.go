package wire

import "github.com/scagent/scagent/tasks"

// AnnouncementHandler is implemented by a FromMaster that prefetches inputs. If it isn't
// implemented, the link skips announce frames.
type AnnouncementHandler interface {
	// Announce reports a task that the master will probably offer soon. An empty spec withdraws the
	// announcement, and all announcements end when the link closes. If id is a run's id, it
	// withdraws Terms.Batch for that run.
	Announce(l *Link, id tasks.ID, spec []byte)
}

// SendAnnounce tells the worker that it will probably be offered a task. An empty spec withdraws
// the announcement.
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
