package fleet

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// Hosts returns the members that are agents on real hosts, sorted by name. It includes failed ones, so that the user
// learns which hosts a command has missed.
func Hosts(pool *membership.Pool, members []api.Member) []api.Member {
	hosts := slices.DeleteFunc(members, func(m api.Member) bool {
		node, isNode := pool.Member(m.ID)
		return !isNode || node.Status == membership.Left || node.Traits.Has(membership.Replicated)
	})
	slices.SortFunc(hosts, func(a, b api.Member) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return hosts
}

// Named returns the hosts that match any of names, which may be host names, ids or patterns. It
// returns an error if one of them matches no host.
func Named(hosts []api.Member, names []string) ([]api.Member, error) {
	for _, name := range names {
		if !slices.ContainsFunc(hosts, func(m api.Member) bool { return isNamed(m, name) }) {
			return nil, errUnknown(hosts, name)
		}
	}

	return slices.DeleteFunc(slices.Clone(hosts), func(m api.Member) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return isNamed(m, name) })
	}), nil
}

func isNamed(m api.Member, name string) bool {
	return m.ID == name || tasks.NameMatches(name, m.Name)
}

func errUnknown(hosts []api.Member, name string) error {
	advice := "list the hosts with: scagent members"
	if i := slices.IndexFunc(hosts, func(m api.Member) bool { return tasks.NameExcludes(name, m.Name) }); i >= 0 {
		advice = "did you mean " + hosts[i].Name + "?"
	}

	message := fmt.Sprintf("no host matches %.80q; hint: %s", name, advice)
	return &api.Error{Code: api.CodeNoMember, Status: http.StatusNotFound, Message: message}
}
