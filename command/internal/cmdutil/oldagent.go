package cmdutil

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// During an upgrade, a command is newer than the agent that it calls. An agent rejects each field, parameter and route
// that it does not know. This file turns these errors into the option that the user gave, and the remedy.
//
// So a new option travels as a field or a parameter, never as a header or as a new value of an old field. It needs a line in
// laterParts, unless it is one of JobOptions.

// OldAgentError says that an agent is too old for what the command was asked to do.
type OldAgentError struct {
	What      string // an option or a command, as the user knows it
	Forwarded bool   // this host's agent may have passed the request on to the agent that keeps the job
	Node      string // the member that is too old, if it is known to be another one
}

// keepersMember is the name of the member that the leader of the keepers runs.
const keepersMember = "pool"

func (e OldAgentError) Error() string {
	needs := e.What + " needs a newer scagent on "
	switch {
	case e.Node == keepersMember:
		return needs + "the leader of the keepers; upgrade all keepers, see: scagent keep"
	case e.Node != "":
		return needs + e.Node + ", which keeps the job; upgrade and restart its agent"
	case e.Forwarded:
		return needs + "the agent of this host, and on the one that keeps the job; upgrade and restart the agent"
	}
	return needs + "the agent of this host; upgrade and restart the agent"
}

var imageConfig = OldAgentError{What: "-image with -entrypoint, with -own-home or without a command", Forwarded: true}

// laterParts has the options that set the fields and parameters of requests which some release does not know.
var laterParts = map[string]OldAgentError{
	"after":         {What: "-after"},
	"after_any":     {What: "-after-any"},
	"all_slots":     {What: "-slots all"},
	"at":            {What: "-at"},
	"at_once":       {What: "-j"},
	"code":          {What: "joining by an invitation"},
	"detached":      {What: "-detach of map"},
	"every":         {What: "-every"},
	"files_of":      {What: "-in ID:GLOB"},
	"for_seconds":   {What: "-for"},
	"grace_seconds": {What: "-grace"},
	"halt":          {What: "-halt"},
	"in_memory":     {What: "-pipe"},
	"job":           {What: "a job with retries"},
	"job_inputs":    {What: "-in ID:GLOB"},
	"keep":          {What: "-keep"},
	"key":           {What: "-key"},
	"need":          {What: "-need"},
	"now":           {What: "-now"},
	"origin":        {What: "-on with a replacement string"},
	"owner":         {What: "-mine"},
	"pause_seconds": {What: "-pause"},
	"percent":       {What: "-n with a percentage"},
	"terminal":      {What: "-tty"},
	"unsent":        {What: "-halt with an input that cannot be sent"},
	"uses_slot":     {What: "{%}"},

	// Keepers may be too old for these.
	"attempt":        {What: "-attempt", Forwarded: true},
	"callee":         {What: "a function in Python or Node.js", Forwarded: true},
	"checkpoint":     {What: "-checkpoint", Forwarded: true},
	"env":            {What: "-env of retry", Forwarded: true},
	"except":         {What: "-except of retry", Forwarded: true},
	"files":          {What: "-in of retry", Forwarded: true},
	"for_setup":      {What: "-setup", Forwarded: true},
	"image":          {What: "-image", Forwarded: true},
	"keep_failed":    {What: "-keep-failed", Forwarded: true},
	"mounts":         {What: "-mount", Forwarded: true},
	"on":             {What: "-on of retry", Forwarded: true},
	"outputs_always": {What: "-out-always", Forwarded: true},
	"outputs_temp":   {What: "-out-temp", Forwarded: true},
	"own_home":       {What: "-own-home", Forwarded: true},
	"secret_env":     {What: "-secret-env", Forwarded: true},
	"setup":          {What: "-setup", Forwarded: true},
	"setup_copy":     {What: "-setup-copy", Forwarded: true},
	"setup_files":    {What: "-setup-in", Forwarded: true},
	"setup_timeout":  {What: "-setup-timeout", Forwarded: true},
	"task_files":     {What: "-in of retry", Forwarded: true},
	"trusted":        {What: "a job for trusted workers", Forwarded: true},
	"where":          {What: "-where of retry", Forwarded: true},

	// The configuration of an image travels only with these options.
	"cmd":        imageConfig,
	"entrypoint": imageConfig,
	"user":       imageConfig,
	"work_dir":   imageConfig,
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
	if old.Node == keepersMember && (command == "submit" || command == "map") {
		return fmt.Errorf("%w; or add: -keep here", old)
	}
	return old
}

// whatIsUnknown returns the option for which an agent has rejected a request, or whole if no single option is known.
func whatIsUnknown(rejected *api.Error, whole OldAgentError) (old OldAgentError, isOld bool) {
	if field := UnknownField(rejected); field != "" {
		return cmp.Or(optionOf(field), OldAgentError{What: fmt.Sprintf("the field %q", field), Forwarded: true}), true
	}
	if parameter := schema.UnknownParameter(rejected); parameter != "" {
		return cmp.Or(optionOf(parameter), whole), true
	}

	if option := oldtext.RejectedValue(rejected.Message); option != "" {
		return OldAgentError{What: option}, true
	}
	return whole, rejected.UnknownRoute
}

// optionOf returns the option of a field or parameter, or the zero value. A field such as setup_base64
// belongs to the option of its stem.
func optionOf(name string) OldAgentError {
	for stem := name; stem != ""; stem = stem[:max(0, strings.LastIndex(stem, "_"))] {
		if known, found := laterParts[stem]; found {
			return known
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
