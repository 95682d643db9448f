package hostlist

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Use tells Resolve how a command is going to use the hosts that it selects.
type Use struct {
	// Warn receives warnings about names that match no member, or that exclude more hosts than they seem to.
	Warn func(text string)
	// NeedsEach is true if the agent itself reports a name in -on that it does not know.
	NeedsEach bool
}

// NeedsMembers reports whether Resolve has to know the members. A single plain name in -on needs no
// lookup, but any name in -except does.
func (u Use) NeedsMembers(t *tasks.Target) bool {
	if len(t.Except) > 0 || slices.ContainsFunc(t.On, mayBeList) {
		return true
	}
	return len(t.On) > 1 && (!u.NeedsEach || slices.ContainsFunc(t.On, tasks.IsNamePattern))
}

// Resolve replaces the words in t.On and t.Except with the names and patterns that they stand for.
func Resolve(ctx context.Context, c *client.Client, t *tasks.Target, u Use) error {
	if !u.NeedsMembers(t) {
		return nil
	}

	members, err := c.Members(ctx)
	if err != nil {
		return err
	}
	if err := u.resolve(t, members); err != nil {
		return cmdutil.UsageError{Err: err}
	}
	return nil
}

func (u Use) resolve(t *tasks.Target, members []api.Member) error {
	on, err := expand("-on", t.On, members)
	if err != nil {
		return err
	}
	if len(on) == 0 && len(t.On) > 0 {
		return fmt.Errorf("-on %q contains no names; hint: list at least one host", phrase.Shorten(strings.Join(t.On, ","), 80))
	}

	except, err := expand("-except", t.Except, members)
	if err != nil {
		return err
	}

	u.checkOn(on, members)
	u.checkExcept(except, members)
	u.warnOfExcept(except, members)
	t.On = on
	t.Except = except
	return nil
}

// checkOn warns of the names and patterns in -on that would otherwise be skipped silently.
func (u Use) checkOn(names []string, members []api.Member) {
	unmatched := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(members, func(m api.Member) bool { return m.ID == name || tasks.NameMatches(name, m.Name) })
	})
	if len(unmatched) == len(names) {
		return // the agent reports that nothing matches
	}

	if u.NeedsEach {
		unmatched = slices.DeleteFunc(unmatched, func(name string) bool { return !tasks.IsNamePattern(name) })
	}
	u.warnOf("-on", unmatched, members)
}

// checkExcept warns if a name in -except is a member's exact name but also excludes other hosts, as
// "web" also excludes "web.staging". It doesn't warn about hosts that another name in the list
// matches anyway.
func (u Use) checkExcept(names []string, members []api.Member) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if !slices.ContainsFunc(members, func(m api.Member) bool { return m.Name == name }) {
			continue
		}

		var further []string
		for _, m := range members {
			isListed := func(other string) bool { return m.ID == other || tasks.NameMatches(other, m.Name) }
			if tasks.NameExcludes(name, m.Name) && !slices.ContainsFunc(names, isListed) {
				further = append(further, m.Name)
			}
		}

		if len(further) > 0 {
			slices.Sort(further)
			u.Warn(fmt.Sprintf("-except %s also excludes %s; hint: to exclude only %[1]s, use its ID from: scagent members -json",
				name, strings.Join(slices.Compact(further), ", ")))
		}
	}
}

// warnOfExcept warns about the names in -except that match no member.
func (u Use) warnOfExcept(names []string, members []api.Member) {
	var unmatched []string
	for _, name := range names {
		isExcluded := func(m api.Member) bool { return m.ID == name || tasks.NameExcludes(name, m.Name, m.Addr) }
		if !slices.ContainsFunc(members, isExcluded) {
			unmatched = append(unmatched, name)
		}
	}
	u.warnOf("-except", unmatched, members)
}

func (u Use) warnOf(flag string, unmatched []string, members []api.Member) {
	if len(unmatched) == 0 {
		return
	}

	advice := "list the hosts with: scagent members"
	for _, m := range members {
		if tasks.NameExcludes(unmatched[0], m.Name) {
			advice = "did you mean " + m.Name + "?"
			break
		}
	}
	u.Warn(fmt.Sprintf("%s: no host matches %s; hint: %s", flag, phrase.Shorten(strings.Join(unmatched, ", "), 200), advice))
}
