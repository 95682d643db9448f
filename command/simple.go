package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/tasks"
)

// report prints the outcome of a command: v with -json, else a message unless -q is set.
func (o *common) report(e *Env, v any, format string, a ...any) error {
	if o.json {
		return e.writeJSON(v)
	}
	e.inform(format, a...)
	return nil
}

func checkOnOff(operands []string) error {
	if len(operands) != 1 || operands[0] != "on" && operands[0] != "off" {
		return errors.New("want on or off")
	}
	return nil
}

// runAvailable sets this node's worker available or unavailable.
func runAvailable(ctx context.Context, _ *Env, cl *client.Client, _ *common, operands []string) (int, error) {
	return exitOK, cl.SetAvailable(ctx, operands[0] == "on")
}

// runDrain makes the agent reject new tasks, and waits for its running ones.
func runDrain(ctx context.Context, _ *Env, cl *client.Client, _ *common, _ []string) (int, error) {
	return exitOK, cl.Drain(ctx)
}

// joinPoolOptions are the options of join.
type joinPoolOptions struct {
	common
	now     bool
	invited bool // the operand is an invitation, or - for one on standard input
}

func joinFlags(o *joinPoolOptions, f *flagSet) {
	f.boolean(&o.now, "now", "with a CODE: interrupt running tasks, which otherwise end first")
	o.common.define(f)
	f.finish = func(operands []string) error {
		o.invited = slices.ContainsFunc(operands, func(s string) bool { return s == "-" || invite.IsCode(s) })
		switch {
		case o.invited && len(operands) > 1:
			return errors.New("an invitation stands alone; leave out the other operands")
		case o.now && !o.invited:
			return errors.New("-now goes with an invitation, see: scagent invite")
		case len(operands) == 0:
			return errors.New("want at least one address")
		}
		return nil
	}
}

// runJoin makes the agent join a pool.
func runJoin(e *Env, o *joinPoolOptions, addrs []string) (int, error) {
	cl, err := e.connect(&o.common)
	if o.invited && e.mayStart(&o.common, err) {
		return joinWithoutAgent(e, o, readCode(e, addrs[0]))
	}
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	if o.invited {
		return joinInvited(context.Background(), e, cl, o, readCode(e, addrs[0]))
	}
	n, err := cl.Join(context.Background(), addrs...)
	if err == nil && n == 0 {
		err = fmt.Errorf("no member answered at %v", addrs)
	}
	if err != nil {
		return 0, err
	}
	return exitOK, o.report(e, map[string]int{"joined": n}, "joined at %d of %d %s", n, len(addrs), plural(len(addrs), "address", "addresses"))
}

// runLeave makes the agent leave the pool and end.
func runLeave(ctx context.Context, _ *Env, cl *client.Client, _ *common, _ []string) (int, error) {
	return exitOK, cl.Leave(ctx)
}

func checkMember(operands []string) error {
	if len(operands) != 1 || operands[0] == "" {
		return errors.New("want the name or the id of one member")
	}
	return nil
}

// runForceLeave removes a failed member from the list of members.
func runForceLeave(ctx context.Context, e *Env, cl *client.Client, o *common, operands []string) (int, error) {
	m, err := cl.ForceLeave(ctx, operands[0])
	if err != nil {
		return 0, err
	}
	return exitOK, o.report(e, m, "%s (%s) is removed from the list of members", clean(m.Name), m.ID)
}

// checkIDs returns an error unless there is at least one operand and each is an id or the end of one.
func checkIDs(operands []string) error {
	if len(operands) == 0 {
		return errors.New("want at least one id of a task or a run")
	}
	return parseAll(operands, tasks.ParseEnding)
}

// parseAll returns the first error of parse for the operands.
func parseAll[T any](operands []string, parse func(string) (T, error)) error {
	for _, s := range operands {
		if _, err := parse(s); err != nil {
			return err
		}
	}
	return nil
}

// findID returns the id for an operand, which is a whole id or the end of one.
func findID(ctx context.Context, cl *client.Client, s string) (tasks.ID, error) {
	if id, err := tasks.ParseID(s); err == nil {
		return id, nil
	}
	return cl.FindID(ctx, s)
}

// findIDs is findID for several operands. It returns each id once.
func findIDs(ctx context.Context, cl *client.Client, operands []string) (ids []tasks.ID, err error) {
	_, err = eachID(ctx, nil, cl, operands, func(id tasks.ID) error {
		ids = append(ids, id)
		return nil
	})
	return ids, err
}

// eachID calls do once for each id. It prints errors of the API and continues with the next
// id; if e is nil, it returns the first error.
func eachID(ctx context.Context, e *Env, cl *client.Client, operands []string, do func(tasks.ID) error) (status int, err error) {
	seen := map[tasks.ID]bool{}
	for _, s := range operands {
		id, err := findID(ctx, cl, s)
		if err == nil && !seen[id] {
			seen[id] = true
			err = do(id)
		}
		switch {
		case e != nil && errors.As(err, new(*api.Error)):
			status = e.fail(err)
		case err != nil:
			return 0, err
		}
	}
	return status, nil
}

// runInfo shows this host's agent.
func runInfo(ctx context.Context, e *Env, cl *client.Client, o *common, _ []string) (int, error) {
	info, err := cl.Info(ctx)
	if err != nil {
		return 0, err
	}
	return exitOK, e.print(o.json, info, formatInfo(&info))
}

func formatInfo(i *api.Info) string {
	b := &fields{}
	b.add("Name", i.Name)
	b.add("Id", i.ID)
	b.add("Version", i.Version)
	b.add("Cluster", i.Cluster)
	b.add("Roles", strings.Join(i.Roles, ", "))
	b.add("Address", i.Addr)
	b.add("Bound to", i.Bind)
	b.add("Posture", i.Posture)
	b.add("Trust", i.Trust)
	b.add("Kinds", strings.Join(convert[string](i.Kinds), ", "))
	policy, _ := json.Marshal(i.Policy) // cannot fail: it came as JSON
	b.add("Policy", string(policy))
	b.add("Functions", strings.Join(i.Functions, ", "))
	b.add("Slots", fmt.Sprintf("%d busy of %d", i.Busy, i.Slots))
	b.add("Available", yesNo(i.Available))
	b.add("Draining", textIf(i.Draining, "yes"))
	b.add("Pid", fmt.Sprint(i.Pid))
	b.add("State", i.StateDir)
	b.add("Socket", i.Socket+prefixed(", mode ", i.SocketMode)+prefixed(", group ", i.SocketGroup))
	b.add("HTTP", textIf(i.HTTP != "", i.HTTP+", token in "+i.TokenFile))
	b.add("Started", timeText(&api.Time{Time: i.StartedAt}))
	b.add("Goroutines", fmt.Sprint(i.Goroutines))
	for _, k := range slices.Sorted(maps.Keys(i.Limits)) {
		b.add("Limit "+clean(k), fmt.Sprint(i.Limits[k]))
	}
	for _, k := range slices.Sorted(maps.Keys(i.Counters)) {
		b.add("Counter "+clean(k), fmt.Sprint(i.Counters[k]))
	}
	return b.String()
}

// runVersion prints the version.
func runVersion(e *Env, asJSON *bool, _ []string) (int, error) {
	v := struct {
		Version string `json:"version"`
		Go      string `json:"go"`
		OS      string `json:"os"`
		Arch    string `json:"arch"`
	}{agentVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH}
	return exitOK, e.print(*asJSON, v, fmt.Sprintf("scagent %s (%s, %s/%s)\n", v.Version, v.Go, v.OS, v.Arch))
}
