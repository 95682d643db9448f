package admin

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
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/query"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// MembersCommand is "scagent members".
var MembersCommand = cmdutil.WithOptions(membersFlags, runMembers)

// watchEvery is the interval at which -watch looks for changes.
const watchEvery = time.Second

// membersOptions are the options of members.
type membersOptions struct {
	cmdutil.Common
	where     *query.Query // nil matches every member
	roles     []string     // a member needs one of these, unless empty
	statuses  []string     // a member needs one of these, unless empty
	watch     bool
	resources bool
	wait      time.Duration
	local     agentcmd.LocalOptions
}

func membersFlags(o *membersOptions, f *cmdflag.Set) {
	o.wait = 3 * time.Second
	f.Add(cmdflag.FuncValue(func(s string) (err error) { o.where, err = query.Compile(s); return err }), "where", "list only members that match `EXPR`, see: scagent help query")
	f.Words(&o.roles, "role", "`ROLE,…`: list only members with one of these roles", agentcmd.RoleNames...)
	f.Words(&o.statuses, "status", "`STATUS,…`: list only members with one of these statuses", "alive", "suspect", "failed", "left", "external")
	f.Bool(&o.resources, "resources", "show each member's memory, GPUs and named resources")
	f.Bool(&o.watch, "watch", "print the list again whenever it changes, until you press Ctrl-C")
	o.Common.Define(f)
	o.local.Define(f)
	f.Duration(&o.wait, "wait", "look for other members for up to `DURATION`")
}

// runMembers lists the members of the pool.
func runMembers(e *cmdutil.Env, o *membersOptions, _ []string) (int, error) {
	ctx, stop := e.Interruptible(context.Background())
	defer stop()
	err := listMembers(ctx, e, o)
	if errors.Is(err, cmdutil.ErrInterrupted) && o.watch {
		err = nil
	}
	return cmdutil.ExitOK, err
}

// listMembers prints the members. With -watch, it prints them again after each change, until ctx is
// done.
func listMembers(ctx context.Context, e *cmdutil.Env, o *membersOptions) error {
	cl, leave, err := agentcmd.ConnectOrStart(ctx, e, &o.Common, &agentcmd.LocalStart{
		LocalOptions: o.local,
		Wait:         o.wait,
		Settle:       2 * agentcmd.SettleTime,
		AwaitOthers:  true,
	})
	if err != nil {
		return err
	}
	defer leave()

	temporary := cl.Addr() == client.ThisProcess // the agent ends with this command, so it is not listed
	if temporary {
		e.Note("no agent is running on this host, so it isn't listed; hint: add it with: scagent agent")
	}

	for last := ""; ; {
		members, err := cl.Members(ctx)
		if err != nil {
			return err
		}
		if temporary {
			members = slices.DeleteFunc(members, func(m api.Member) bool { return m.Self })
		}

		selected := o.selectMembers(members)
		if text := o.format(selected, e.Columns()); text != last {
			if last != "" && !o.JSON {
				if err := e.Write(separator(e)); err != nil {
					return err
				}
			}
			if err := e.WriteTable(text); err != nil {
				return err
			}

			wantsNotes := !o.JSON && !o.Quiet
			noMatch := o.where != nil && len(selected) == 0
			if wantsNotes && noMatch {
				e.NoteOf(o.explainNoMatch(members))
			}
			if last == "" && !o.Quiet {
				o.noteAgent(ctx, e, cl)
			}
			if wantsNotes && slices.ContainsFunc(members, api.Member.OfKeepers) {
				noteKeepers(e, ctx, cl)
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

// noteAgent warns if this host's agent has failed to join, and says if it hears agents that it isn't
// paired with.
func (o *membersOptions) noteAgent(ctx context.Context, e *cmdutil.Env, cl *client.Client) {
	info, _ := cl.Info(ctx) // only needed for the notes

	e.NoteJoinError(&info)
	if info.Neighbours != "" && info.JoinError == "" && !o.JSON {
		e.NoteOf(info.Neighbours)
	}
}

// separator returns what -watch prints between two lists: a code that clears the screen on a
// terminal, and otherwise an empty line.
func separator(e *cmdutil.Env) string {
	if e.Color() {
		return "\x1b[H\x1b[2J"
	}
	return "\n"
}

// selectMembers returns the members that match the options, sorted by name.
func (o *membersOptions) selectMembers(members []api.Member) []api.Member {
	picked := slices.DeleteFunc(slices.Clone(members), func(m api.Member) bool {
		hasStatus := len(o.statuses) == 0 || slices.Contains(o.statuses, m.Status)
		hasRole := len(o.roles) == 0 || slices.ContainsFunc(m.Roles, func(r string) bool { return slices.Contains(o.roles, r) })
		isOmitted := m.IsFinishedCommand() && !o.JSON && len(o.statuses) == 0
		if !hasStatus || !hasRole || isOmitted {
			return true
		}
		return o.where != nil && !o.where.Match(queryNode(&m))
	})

	slices.SortStableFunc(picked, func(a, b api.Member) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
	return picked
}

// explainNoMatch says why -where matches none of the members that -role and -status allow.
func (o *membersOptions) explainNoMatch(members []api.Member) string {
	others := membersOptions{roles: o.roles, statuses: o.statuses}
	nodes := lists.Map(others.selectMembers(members), func(m api.Member) query.Node { return *queryNode(&m) })

	isFiltered := len(o.roles)+len(o.statuses) > 0
	if isFiltered && len(nodes) == 0 {
		return "no member has the given " + render.JoinNonEmpty(" and ", render.If(len(o.roles) > 0, "-role"), render.If(len(o.statuses) > 0, "-status"))
	}

	why := o.where.Explain(render.If(isFiltered, "remaining ")+"member", nodes)
	if strings.Contains(why, " matches: ") { // why already says that no member matches
		return why
	}
	return "no member matches: " + why
}

// queryNode converts m to the form that -where queries are evaluated against.
func queryNode(m *api.Member) *query.Node {
	facts := query.Decode(m.Facts)
	return &query.Node{
		Name:  m.Name,
		Role:  m.Roles,
		Data:  query.Decode(m.Data),
		Facts: facts,
		Slots: m.Slots,
		Free:  max(0, m.Slots-m.Busy),
		Known: facts != nil,
	}
}

func (o *membersOptions) format(members []api.Member, width int) string {
	switch {
	case o.JSON:
		b, _ := json.Marshal(members) // cannot fail: they were decoded from JSON
		return string(b) + "\n"
	case o.resources:
		t := render.Table{{"NAME", "RESOURCES"}}
		for _, m := range members {
			t = append(t, []string{m.Name, cmp.Or(m.Resources.Rounded(), "-")})
		}
		return t.Within(width)
	}
	return formatMembers(members, width)
}

// formatMembers formats the members as a table, followed by a line for each detail that is too long
// for a cell. width is the terminal's width, or 0 if the output isn't a terminal.
func formatMembers(members []api.Member, width int) string {
	t := render.Table{{"NAME", "ADDRESS", "ROLES", "STATUS", "SLOTS", "AVAILABLE", "DATA"}}
	notes := ""
	for _, m := range members {
		addr := net.JoinHostPort(m.Addr, strconv.Itoa(m.Port))
		note := func(text string) { notes += printable.Text(fmt.Sprintf("%s at %s: %s", m.Name, addr, text)) + "\n" }
		fits := !strings.Contains(m.Reason, " ") // a single word fits into the table

		// A member that has left or failed may still be marked as available from its last
		// announcement. Its slots are left as they were, because its tasks may still be running.
		if m.Status == "left" || m.Status == "failed" {
			m.Available = false
		}

		slots, available := "-", "-"
		if slices.Contains(m.Roles, "worker") {
			slots = fmt.Sprintf("%d/%d", m.Busy, m.Slots)
			available = render.YesNo(m.Available) + render.If(!m.Available && fits, render.Prefixed(":", m.Reason))
		}
		t = append(t, []string{m.Name, addr, strings.Join(m.Roles, ","), m.Status, slots, available, cmp.Or(shortJSON(m.Data), "-")})

		switch {
		case m.Closed && m.Relay != "":
			note(fmt.Sprintf("reachable only through %s (for direct connections, open its TCP and UDP port %d)", m.Relay, m.Port))
		case m.Closed:
			note(fmt.Sprintf("accepts no connections, so it has to connect to other hosts (open its TCP and UDP port %d)", m.Port))
		}
		if !fits {
			note(m.Reason)
		}
		if len(m.Resources) > 1 { // it has resources other than memory
			note("has " + m.Resources.Rounded())
		}
	}

	if width > 0 { // scripts rely on the columns
		addGPUs(t, members)
	}
	return t.Within(width) + notes
}

// addGPUs inserts a column with the GPUs in use after SLOTS, if any member has GPUs.
func addGPUs(t render.Table, members []api.Member) {
	if !slices.ContainsFunc(members, func(m api.Member) bool { return m.Resources[tasks.GPU] > 0 }) {
		return
	}

	at := slices.Index(t[0], "SLOTS") + 1
	t[0] = slices.Insert(t[0], at, "GPUS")
	for i := range members {
		t[i+1] = slices.Insert(t[i+1], at, cmp.Or(render.GPUs(&members[i]), "-"))
	}
}

// shortJSON compacts and shortens b for a table cell. It returns "" for null, {} and invalid JSON.
func shortJSON(b json.RawMessage) string {
	var out bytes.Buffer
	if json.Compact(&out, b) != nil || out.String() == "null" || out.String() == "{}" {
		return ""
	}
	return phrase.Shorten(out.String(), 100)
}
