package hook

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
)

// maxDataBytes is the largest data that is also in the environment, whose size is limited.
const maxDataBytes = 4 << 10

const ownPrefix = "SCAGENT_"

// runVariable has a different value for each run of a command. It identifies the processes
// that the command starts, see process.Spec.Marks.
const runVariable = ownPrefix + "HOOK_RUN"

// Mark returns the beginning of the environment entry that identifies each run of a command.
// dir must be a directory that no other agent uses or has used, such as that of a supervisor.
func Mark(dir string) string { return runVariable + "=" + dir + "/" }

// inherited returns the part of the agent's environment that commands get. The variables that
// begin with SCAGENT_ configure the agent. If a task or a hook has started the agent, other such
// variables describe that task or event.
func inherited(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(e string) bool { return strings.HasPrefix(e, ownPrefix) })
}

// eventEnv returns the variables that describe an event, without those that do not apply.
// asked means that the sender receives the output as a reply.
func eventEnv(e *api.Event, asked bool) []string {
	var env []string
	set := func(name, value string) {
		// No command can be started with a NUL in its environment.
		env = append(env, ownPrefix+name+"="+strings.ReplaceAll(value, "\x00", ""))
	}

	set("EVENT", e.Event)
	set("EVENT_SEQ", strconv.FormatUint(e.Seq, 10))
	at, _ := e.Time.MarshalText() // it has no error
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
