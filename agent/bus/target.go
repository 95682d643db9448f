package bus

import (
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/query"
)

// PeerOf converts a member of the pool to a Peer.
func PeerOf(m *membership.Member) Peer {
	return Peer{ID: m.ID, Name: m.Name, Boot: m.Boot, Known: time.Since(m.Since)}
}

// Select returns the members to which an event with the given target is sent. The target must be
// valid (see Check). Unlike a task's target, it can select any member, not only workers.
func Select(present []*membership.Member, to tasks.Target) (peers []Peer, err error) {
	chosen := present
	if len(to.On) > 0 {
		chosen, err = named(present, to.On)
	} else if to.Where != "" {
		chosen, err = matching(present, to.Where)
	}
	if err != nil {
		return nil, err
	}

	for _, m := range chosen {
		excludes := func(name string) bool { return name == m.ID || tasks.NameExcludes(name, m.Name, m.IPAddresses()...) }
		if !slices.ContainsFunc(to.Except, excludes) {
			peers = append(peers, PeerOf(m))
		}
	}
	if len(peers) == 0 {
		return nil, fmt.Errorf("%w: except excludes every member that the target selects", ErrNoMatch)
	}
	return peers, nil
}

// Check returns an error if the event's name is invalid or reserved, or if the target can't be used
// for events.
func Check(event string, to tasks.Target) error {
	if err := message.CheckName(event); err != nil {
		return err
	}

	switch {
	case slices.Contains(reserved, event):
		return fmt.Errorf("%w: %q is reserved for the agent's own events; hint: choose another name", message.ErrBadName, event)
	case to.N != 0 || to.Prefer != "" || to.Force:
		return fmt.Errorf("%w: n, prefer and force apply only to tasks; hint: use on, all, where or except", tasks.ErrBadTarget)
	case to.Trusted:
		return fmt.Errorf("%w: trusted applies only to tasks; hint: use on, all, where or except", tasks.ErrBadTarget)
	case !to.All && len(to.On) == 0 && to.Where == "":
		return fmt.Errorf("%w: it's empty; hint: use tasks.All, On or Where", tasks.ErrBadTarget)
	}

	if to.Where != "" {
		if _, err := query.Compile(to.Where); err != nil {
			return fmt.Errorf("%w: where: %v", tasks.ErrBadTarget, err)
		}
	}
	return to.Validate()
}

// named returns the members with these names, ids or patterns, without duplicates.
func named(present []*membership.Member, names []string) (found []*membership.Member, err error) {
	for _, name := range names {
		if tasks.IsNamePattern(name) {
			for _, m := range present {
				if tasks.NameMatches(name, m.Name) && !slices.Contains(found, m) {
					found = append(found, m)
				}
			}
			continue
		}

		var ids []string
		var last *membership.Member
		for _, m := range present {
			if m.ID == name {
				ids = []string{m.ID}
				last = m
				break
			}
			if m.Name == name {
				ids = append(ids, m.ID)
				last = m
			}
		}

		switch {
		case last == nil:
			return nil, errNotInPool(present, name)
		case len(ids) > 1:
			return nil, fmt.Errorf("%w: several members are named %q; hint: use one of these IDs: %q", tasks.ErrBadTarget, name, ids)
		case !slices.Contains(found, last):
			found = append(found, last)
		}
	}

	if len(found) == 0 {
		return nil, errNotInPool(present, names[0])
	}
	return found, nil
}

func errNotInPool(present []*membership.Member, name string) error {
	for _, m := range present {
		if tasks.NameExcludes(name, m.Name) {
			return fmt.Errorf("%w: %q isn't in the pool; hint: did you mean %s?", ErrNoMatch, name, m.Name)
		}
	}
	return fmt.Errorf("%w: %q isn't in the pool; hint: list its hosts with: scagent members", ErrNoMatch, name)
}

// matching returns the members that match an expression.
func matching(present []*membership.Member, where string) (found []*membership.Member, err error) {
	q, err := query.Compile(where)
	if err != nil {
		return nil, err
	}

	nodes := make([]query.Node, len(present))
	for i, m := range present {
		nodes[i] = query.Node{
			Name:  m.Name,
			Slots: m.Slots,
			Free:  max(0, m.Slots-m.Busy),
			Known: m.DocumentKnown,
			Data:  query.Decode(m.Document.Data),
			Facts: query.Decode(m.Document.Facts),
		}
		for _, r := range m.Roles {
			nodes[i].Role = append(nodes[i].Role, string(r))
		}

		if q.Match(&nodes[i]) {
			found = append(found, m)
		}
	}

	if len(found) == 0 {
		return nil, fmt.Errorf("%w: %s", ErrNoMatch, q.Explain("member", nodes))
	}
	return found, nil
}
