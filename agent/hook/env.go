package hook

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
)

// maxDataBytes is the largest event data that is also passed in the command's environment, whose
// size is limited.
const maxDataBytes = 4 << 10

const ownPrefix = "SCAGENT_"

// runVariable has a different value for each run of a command. It identifies the processes
// that the command starts, see process.Spec.Marks.
const runVariable = ownPrefix + "HOOK_RUN"

// Mark returns the prefix of the environment entry that identifies each run of a command. dir must
// be a directory that no other agent uses or has used, such as a supervisor's directory.
func Mark(dir string) string { return runVariable + "=" + dir + "/" }

// inherited returns the agent's environment without the variables that begin with SCAGENT_.
// Commands shouldn't inherit these, because they configure the agent or, if a task or a hook
// started the agent, describe that task or event.
func inherited(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(e string) bool { return strings.HasPrefix(e, ownPrefix) })
}

// eventEnv returns the environment variables that describe an event, and omits any that don't
// apply. asked is true if the command's output is sent back as the reply to a request.
func eventEnv(e *api.Event, asked bool) []string {
	var env []string
	set := func(name, value string) {
		// No command can be started with a NUL in its environment.
		env = append(env, ownPrefix+name+"="+strings.ReplaceAll(value, "\x00", ""))
	}

	set("EVENT", e.Event)
	set("EVENT_SEQ", strconv.FormatUint(e.Seq, 10))
	at, _ := e.Time.MarshalText() // can't fail
	set("EVENT_TIME", string(at))

	if e.FromID != "" {
		set("EVENT_FROM", e.From)
		set("EVENT_FROM_ID", e.FromID)
		set("EVENT_LAMPORT", strconv.FormatUint(e.Lamport, 10))
	}
	if asked {
		set("EVENT_REQUEST", "1")
	}

	if e.Data.Len() > 0 {
		if b, err := e.Data.MarshalJSON(); err == nil && len(b) <= maxDataBytes {
			set("EVENT_DATA", string(b))
		}
	}

	if m := e.Member; m != nil {
		set("MEMBER_NAME", m.Name)
		set("MEMBER_ID", m.ID)
		set("MEMBER_ADDR", net.JoinHostPort(m.Addr, strconv.Itoa(m.Port)))
		set("MEMBER_STATUS", m.Status)
		set("MEMBER_ROLES", strings.Join(m.Roles, ","))
	}

	if t := e.Task; t != nil {
		set("TASK_ID", t.ID.String())
		set("TASK_RUN_ID", t.Run.String())
		set("TASK_STATE", string(t.State))
		set("TASK_WORKER", t.Worker)
		set("TASK_KIND", string(t.Kind))
	}
	return env
}
