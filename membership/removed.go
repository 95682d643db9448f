package membership

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/packet"
	"github.com/scagent/scagent/membership/poolerr"
)

// The user state of a push/pull is empty or a sequence of sections:
//
//	size  field
//	1     type; a reader skips unknown types
//	2     n, length of the rest, big-endian
//	n     for sectionRemoved (type 1), up to 256 memberlist names, each preceded by a length byte
//
// sectionRemoved lists the processes that ForceLeave or Expel removed. It informs members that were
// partitioned when the removal was gossiped.

// maxRemoved bounds the names in a push/pull. The newest removals take precedence.
const maxRemoved = 256

// sectionHeaderBytes is the size of a section's type and length.
const sectionHeaderBytes = 3

func encodeRemoved(names []string) []byte {
	if len(names) == 0 {
		return nil
	}

	b := []byte{sectionRemoved, 0, 0}
	for _, n := range names[:min(len(names), maxRemoved)] {
		b = packet.AppendText(b, n)
	}
	binary.BigEndian.PutUint16(b[1:], uint16(len(b)-sectionHeaderBytes))
	return b
}

func decodeRemoved(b []byte) (names []string, ok bool) {
	r := &packet.Reader{Rest: b}
	for len(r.Rest) > 0 {
		kind := r.Byte()
		if size := r.Bytes(2); size != nil {
			section := &packet.Reader{Rest: r.Bytes(uint64(binary.BigEndian.Uint16(size)))}
			for kind == sectionRemoved && len(section.Rest) > 0 {
				name := section.Text()
				if !guard.ValidName(name) || len(names) == maxRemoved {
					return nil, false
				}
				names = append(names, name)
			}
		}
		if r.Bad {
			return nil, false
		}
	}
	return names, true
}

// removed returns the memberlist names of the removed processes, most recently removed first.
func (r *roster) removed() []string {
	removedAt := make(map[string]time.Time)
	for id, list := range r.nodes {
		for _, p := range list {
			if !p.listed() {
				removedAt[guard.Name(id, p.boot)] = p.removedAt
			}
		}
	}
	return slices.SortedFunc(maps.Keys(removedAt), func(a, b string) int { return removedAt[b].Compare(removedAt[a]) })
}

// mergeRemoved applies the removals known to another member. It skips processes that are alive here:
// they came back, and the other member does not know that yet.
func (p *Pool) mergeRemoved(names []string) {
	now := time.Now()
	p.changeRoster(func(r *roster) {
		for _, name := range names {
			if proc := r.find(name); proc != nil && !proc.alive {
				r.markRemoved(name, now)
			}
		}
	})
}

// ErrPresent is returned by ForceLeave, which removes failed members, if the member is still alive.
var ErrPresent = poolerr.ErrPresent

// ErrAmbiguous is returned by ForceLeave if several failed members have the given name. Use the
// member's id instead.
var ErrAmbiguous = poolerr.ErrAmbiguous

// ForceLeave is for scagent's own use; programs call Client.ForceLeave in package agent/client. It
// removes a failed member from every member's list, stops their attempts to reach it, and returns
// its last state. node is an id, or the name of exactly one failed member. A member that comes back
// is listed again.
//
// The error wraps [ErrUnknownMember], [ErrPresent], [ErrAmbiguous] or [ErrNotRunning].
func (p *Pool) ForceLeave(node string) (Member, error) {
	if !p.running() {
		return Member{}, fmt.Errorf("can't remove %q: %w", node, ErrNotRunning)
	}

	m, err := p.findAbsent(node)
	if err != nil {
		return Member{}, err
	}

	name := guard.Name(m.ID, m.Boot)
	p.changeRoster(func(r *roster) { r.markRemoved(name, time.Now()) })
	p.mail.broadcast(p.newMessage(mailLeave, []byte(name)).encode())

	// Wait until Members no longer lists it.
	for p.view.get(m.ID) == m {
		if !p.sleep(time.Millisecond) {
			break
		}
	}

	p.log.Info("membership: removed an absent member", "id", m.ID, quoted("name", m.Name), "status", m.Status)
	return *m, nil
}

// findAbsent returns the absent member with the given id or name.
func (p *Pool) findAbsent(node string) (*Member, error) {
	var absent []*Member
	var present *Member
	for _, m := range p.view.members() {
		switch {
		case m.ID != node && m.Name != node:
		case m.Status.Present():
			present = m
		case m.ID == node:
			return m, nil
		default:
			absent = append(absent, m)
		}
	}

	failed := slices.DeleteFunc(slices.Clone(absent), func(m *Member) bool { return m.Status != Failed })
	if len(failed) > 0 {
		absent = failed // members that left expire soon, so they do not make the name ambiguous
	}

	switch {
	case len(absent) == 1:
		return absent[0], nil
	case len(absent) > 1:
		ids := make([]string, len(absent))
		for i, m := range absent {
			ids[i] = m.ID
		}
		return nil, fmt.Errorf("%w: %q; hint: use one of these IDs: %s", ErrAmbiguous, node, strings.Join(ids, ", "))
	case present != nil:
		return nil, fmt.Errorf("can't remove member %q: %w", node, ErrPresent)
	}
	return nil, fmt.Errorf("%w: %q", ErrUnknownMember, node)
}
