package command

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/query"
)

// watchEvery is the interval at which -watch looks for changes.
const watchEvery = time.Second

// membersOptions are the options of members.
type membersOptions struct {
	common
	where     *query.Query // nil: every member
	roles     []string     // any of them; none: every member
	statuses  []string     // any of them; none: every member
	watch     bool
	resources bool
	wait      time.Duration
	local     localOptions
}

func membersFlags(o *membersOptions, f *flagSet) {
	o.wait = 3 * time.Second
	f.add(funcValue(func(s string) (err error) { o.where, err = query.Compile(s); return err }), "where", "only members that match `EXPR`, see: scagent help query")
	f.words(&o.roles, "role", "only members with one of the roles `ROLE,…`", roleNames...)
	f.words(&o.statuses, "status", "only members with one of the statuses `STATUS,…`", "alive", "suspect", "failed", "left", "external")
	f.boolean(&o.resources, "resources", "print what tasks can need of each member: memory, GPUs and named resources")
	f.boolean(&o.watch, "watch", "print the list again when it changes, until ^C")
	o.common.define(f)
	o.local.define(f)
	f.duration(&o.wait, "wait", "look for other members for up to `DURATION`")
}

// runMembers lists the members of the pool.
func runMembers(e *Env, o *membersOptions, _ []string) (int, error) {
	ctx, stop := e.interruptible(context.Background())
	defer stop()
	err := listMembers(ctx, e, o)
	if errors.Is(err, errInterrupted) && o.watch {
		err = nil
	}
	return exitOK, err
}

// listMembers prints the members once, or with -watch at each change until ctx ends.
func listMembers(ctx context.Context, e *Env, o *membersOptions) error {
	cl, leave, err := connectOrStart(ctx, e, &o.common, &localStart{localOptions: o.local, wait: o.wait, settle: 2 * settleTime, awaitOthers: true})
	if err != nil {
		return err
	}
	defer leave()
	temporary := cl.Addr() == client.ThisProcess // the agent ends with this command, so it is not listed
	if temporary {
		e.inform("no agent runs here; this command joined the pool for a moment")
	}
	for last := ""; ; {
		members, err := cl.Members(ctx)
		if err != nil {
			return err
		}
		if temporary {
			members = slices.DeleteFunc(members, func(m api.Member) bool { return m.Self })
		}
		if text := o.format(o.selectMembers(members), e.columns()); text != last {
			if last != "" && !o.json {
				err = e.write(separator(e))
			}
			if err = cmp.Or(err, e.write(text)); err != nil {
				return err
			}
			if last == "" && !o.json && !o.quiet && !temporary {
				if info, err := cl.Info(ctx); err == nil && info.Trust != "" { // the list is complete without it
					e.note("on this node, %s", clean(info.Trust))
				}
			}
			if !o.json && !o.quiet && slices.ContainsFunc(members, api.Member.OfKeepers) {
				e.noteKeepers(ctx, cl)
			}
			last = text
		}
		if !o.watch {
			return nil
		}
		if !wake.Wait(ctx, time.After(watchEvery)) {
			return context.Cause(ctx)
		}
	}
}

// separator is printed between two lists of -watch. On a terminal it clears the screen.
func separator(e *Env) string {
	if e.color() {
		return "\x1b[H\x1b[2J"
	}
	return "\n"
}

// selectMembers returns the members that match the options, sorted by name.
func (o *membersOptions) selectMembers(members []api.Member) []api.Member {
	picked := slices.DeleteFunc(slices.Clone(members), func(m api.Member) bool {
		return len(o.statuses) > 0 && !slices.Contains(o.statuses, m.Status) ||
			len(o.roles) > 0 && !slices.ContainsFunc(m.Roles, func(r string) bool { return slices.Contains(o.roles, r) }) ||
			o.where != nil && !o.where.Match(queryNode(&m))
	})
	slices.SortStableFunc(picked, func(a, b api.Member) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
	return picked
}

// queryNode converts a member for a query.
func queryNode(m *api.Member) *query.Node {
	facts := query.Decode(m.Facts)
	return &query.Node{Name: m.Name, Role: m.Roles, Data: query.Decode(m.Data), Facts: facts,
		Slots: m.Slots, Free: max(0, m.Slots-m.Busy), Known: facts != nil}
}

func (o *membersOptions) format(members []api.Member, width int) string {
	switch {
	case o.json:
		b, _ := json.Marshal(members) // cannot fail: they came as JSON
		return string(b) + "\n"
	case o.resources:
		t := table{{"NAME", "RESOURCES"}}
		for _, m := range members {
			t = append(t, []string{m.Name, cmp.Or(m.Resources.Rounded(), "-")})
		}
		return t.within(width)
	}
	return formatMembers(members, width)
}

// formatMembers returns a table, and a line below it for each problem that needs a sentence.
func formatMembers(members []api.Member, width int) string {
	t := table{{"NAME", "ADDRESS", "ROLES", "STATUS", "SLOTS", "AVAILABLE", "DATA"}}
	notes := ""
	for _, m := range members {
		addr := net.JoinHostPort(m.Addr, strconv.Itoa(m.Port))
		note := func(text string) { notes += clean(fmt.Sprintf("%s at %s: %s", m.Name, addr, text)) + "\n" }
		fits := !strings.Contains(m.Reason, " ") // into the table
		slots, available := "-", "-"
		if slices.Contains(m.Roles, "worker") {
			slots, available = fmt.Sprintf("%d/%d", m.Busy, m.Slots), yesNo(m.Available)+textIf(!m.Available && fits, prefixed(":", m.Reason))
		}
		t = append(t, []string{m.Name, addr, strings.Join(m.Roles, ","), m.Status, slots, available, cmp.Or(shortJSON(m.Data), "-")})
		switch {
		case m.Closed && m.Relay != "":
			note(fmt.Sprintf("others cannot connect to it, and reach it through %s; for direct connections, open port %d there for TCP and UDP", m.Relay, m.Port))
		case m.Closed:
			note(fmt.Sprintf("others cannot connect to it, and ask it to connect to them; open port %d there for TCP and UDP", m.Port))
		}
		if !fits {
			note(m.Reason)
		}
		if len(m.Resources) > 1 { // more than memory
			note("has " + m.Resources.Rounded())
		}
	}
	return t.within(width) + notes
}

// shortJSON returns JSON for a cell of a table, or nothing if it has no content.
func shortJSON(b json.RawMessage) string {
	var out bytes.Buffer
	if json.Compact(&out, b) != nil || out.String() == "null" || out.String() == "{}" {
		return ""
	}
	return shorten(out.String(), 100)
}
