package keeper

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// hasLostCopy reports whether this host started without a replica, although it remembers being a
// keeper. The pool then still counts as having keepers, until the user restores the replica or
// forces the keepers' node to leave.
func (k *Keeper) hasLostCopy() bool {
	return k.startedEmpty.Load() && k.cfg.Remembered != nil && hasNode(k.cfg.Remembered(), k.cfg.Self.Node)
}

// hasNoCopy reports whether a keeper has answered that it has no replica.
func (v *view) hasNoCopy(h Host) bool {
	s := v.statuses[h.Node]
	isMember := v.memberOn(h.Node).ID != 0
	return s.Gone || isMember && s.err == nil && !s.HasCopy && s.Pool == ""
}

// copies groups the names of keepers by the state of their replicas.
type copies struct {
	none    []string
	faulty  []string
	working []string
	unknown []string // they do not answer
}

func (v *view) copiesOf(hosts []Host) (c copies) {
	for _, h := range hosts {
		switch s := v.statuses[h.Node]; {
		case s.err != nil:
			c.unknown = append(c.unknown, h.Name)
		case v.hasNoCopy(h):
			c.none = append(c.none, h.Name)
		case s.Remedy != "":
			c.faulty = append(c.faulty, h.Name)
		default:
			c.working = append(c.working, h.Name)
		}
	}
	return c
}

// remedy returns advice on how to get a leader again, if some keeper has or may have a working
// replica. Otherwise it returns "".
func (c copies) remedy() string {
	unusable := len(c.none) + len(c.faulty)
	others := len(c.working) + len(c.unknown)
	start := "start the agent on " + strings.Join(c.unknown, " and ")

	switch {
	case others == 0:
		return ""
	case len(c.working) == 0 && others > unusable:
		return start
	case len(c.working) == 0:
		return start + ", and run scagent keep -recover there"
	case others <= unusable:
		return "run scagent keep -recover on " + c.working[0]
	case len(c.unknown) > 0:
		return start + ", or if it is lost for good, run scagent keep -recover on " + c.working[0]
	}
	return "wait for " + strings.Join(c.working, " and ") + " to elect a leader, which sends a new copy, or find the cause with: scagent doctor"
}

// noCopyProblem describes the problem if the keepers have no leader and some of them have no
// replica. Otherwise it returns "".
func (v *view) noCopyProblem(hosts []Host) string {
	c := v.copiesOf(hosts)
	if v.Leads || len(c.none) == 0 || 2*len(c.working) > len(hosts) {
		return ""
	}

	n := len(c.none)
	names := strings.Join(c.none, " and ")
	if remedy := c.remedy(); remedy != "" {
		return fmt.Sprintf("%s %s no copy of the jobs; hint: %s", names, phrase.Plural(n, "has", "have"), remedy)
	}
	return fmt.Sprintf("%s %s of the jobs; hint: restore %s, or give up the jobs with: scagent force-leave %s",
		names, phrase.Plural(n, "has lost its copy", "have lost their copies"), phrase.Plural(n, "it", "one"), Name)
}
