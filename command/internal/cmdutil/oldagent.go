package cmdutil

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// During an upgrade, a command can be newer than the agent that it calls. An agent rejects any
// field, parameter or route that it does not know. This file turns those errors into a message that
// says which of the user's options needs the upgrade.
//
// For this to work, a new option must be sent as a new field or parameter, never as a header or as
// a new value of an existing field. It also needs a row in the table in package release.

// OldAgentError says that an agent is too old for what the command was asked to do.
type OldAgentError struct {
	What      string // an option or a command, as the user knows it
	Forwarded bool   // this host's agent may have passed the request on to the agent that keeps the job
	Node      string // the member that is too old, if it is known to be another one
}

// keepersMember is the name of the extra pool member that the keepers' leader runs.
const keepersMember = "pool"

func (e OldAgentError) Error() string {
	needs := e.What + " needs a newer scagent on "
	switch {
	case e.Node == keepersMember:
		return needs + "the keepers' leader; hint: upgrade all keepers, which you can list with: scagent keep"
	case e.Node != "":
		return needs + e.Node + ", which stores the job; hint: upgrade scagent there and restart the agent"
	case e.Forwarded:
		return needs + "this host's agent and on the agent that stores the job; hint: upgrade and restart them"
	}
	return needs + "this host's agent; hint: upgrade and restart the agent"
}

// AgentRelease returns an agent's release number, as far as it can be told from the agent's API.
func AgentRelease(ctx context.Context, c *client.Client) (release.Number, error) {
	info, err := c.Info(ctx)
	if err != nil {
		return release.Any, err
	}
	return ReleaseOf(ctx, c, &info), nil
}

// ReleaseOf returns an agent's release number, like AgentRelease, for a caller that already has the
// agent's Info.
func ReleaseOf(ctx context.Context, c *client.Client, info *api.Info) release.Number {
	peer := release.Peer{Announced: release.Number(info.Release), NamesOwners: info.Owner != ""}
	if peer == (release.Peer{}) {
		peer.AcceptsOrigins = acceptsOrigins(ctx, c)
	}
	return release.Of(peer)
}

// acceptsOrigins reports whether the agent knows the task field "origin". It finds out with a dry
// run of a task that has no program, which every agent rejects at once.
func acceptsOrigins(ctx context.Context, c *client.Client) bool {
	probe := tasks.Task{Kind: tasks.Command, Origin: &tasks.Origin{}}
	_, err := c.DryRun(ctx, api.SubmitRequest{Task: api.TaskSpec{Task: probe}})
	return UnknownField(err) != "origin"
}

// explainOldAgent returns an OldAgentError if err says that an agent does not know a part of a request. Otherwise it
// returns err. command is the name of the command that has sent the request.
func explainOldAgent(err error, command string) error {
	var rejected *api.Error
	if !errors.As(err, &rejected) {
		return err
	}

	old, isOld := whatIsUnknown(rejected, OldAgentError{What: "this " + command + " command"})
	if !isOld {
		return err
	}

	old.Node = rejected.Node
	mayStayHere := (command == "submit" || command == "map") && old.What != release.Limits.Name
	if old.Node == keepersMember && mayStayHere {
		return fmt.Errorf("%w; hint: or store the job on this host by adding -keep here", old)
	}
	return old
}

// whatIsUnknown reports whether the agent rejected a request because it is too old. If so, old
// identifies the option that the agent doesn't know, or is whole if no single option can be blamed.
func whatIsUnknown(rejected *api.Error, whole OldAgentError) (old OldAgentError, isOld bool) {
	if field := UnknownField(rejected); field != "" {
		return cmp.Or(optionOf(field), OldAgentError{What: fmt.Sprintf("the field %q", field), Forwarded: true}), true
	}
	if parameter := api.UnknownParameter(rejected); parameter != "" {
		return cmp.Or(optionOf(parameter), whole), true
	}

	if option := oldtext.RejectedValue(rejected.Message); option != "" {
		return OldAgentError{What: option}, true
	}
	return whole, rejected.UnknownRoute
}

// optionOf returns an OldAgentError for the option that sets the request field or parameter name,
// or the zero value if there is none. Suffixes are ignored, so setup_base64 belongs to the same
// option as setup.
func optionOf(name string) OldAgentError {
	for stem := name; stem != ""; stem = stem[:max(0, strings.LastIndex(stem, "_"))] {
		if f := release.InRequest(stem); f != nil {
			return OldAgentError{What: f.Name, Forwarded: f.KeepersMayLack()}
		}
	}

	for _, option := range JobOptions() {
		if option.Field == name {
			return OldAgentError{What: "-" + option.Flag, Forwarded: true}
		}
	}
	return OldAgentError{}
}

// UnknownField returns the field of a request that an agent has rejected because it does not know the field, or "".
func UnknownField(err error) string {
	var rejected *api.Error
	if !errors.As(err, &rejected) {
		return ""
	}
	return rejected.UnknownField
}

// LacksRoute reports whether an agent has answered that it does not have the path or the method of a request.
func LacksRoute(err error) bool { return HasCode(err, api.CodeNotFound, api.CodeBadMethod) }
