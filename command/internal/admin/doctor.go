package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// DoctorCommand is "scagent doctor".
var DoctorCommand = cmdutil.WithOptions(cmdutil.OnlyCommon(checkAddrs), runDoctor)

func checkAddrs(addrs []string) error { return cmp.Or(lists.Map(addrs, membership.CheckSeed)...) }

// runDoctor finds out why nodes do not see each other or get no work.
func runDoctor(e *cmdutil.Env, o *cmdutil.Common, addrs []string) (int, error) {
	found, err := diagnose(context.Background(), e, o, addrs)
	if err != nil {
		return 0, err
	}

	status := min(len(found.Findings), cmdutil.ExitFailed)
	if o.JSON || status != cmdutil.ExitOK || !o.Quiet {
		err = e.Print(o.JSON, found.Findings, formatDiagnosis(&found, e.Terminal))
	}

	// Scripts that ask for JSON may regard any text on standard error as a fault.
	if !o.JSON {
		for _, remark := range found.Remarks {
			e.NoteOf(remark)
		}
	}
	return status, err
}

// diagnose asks the agent for a diagnosis. If no agent is running, it falls back to diagnoseAlone.
func diagnose(ctx context.Context, e *cmdutil.Env, o *cmdutil.Common, addrs []string) (found api.Diagnosis, err error) {
	cl, err := e.Connect(o)
	if err == nil {
		defer cl.Close()
		found, err = cl.Diagnose(ctx, addrs...)
	}

	// A killed agent leaves its socket, which does not answer.
	hasNoAnswer := errors.As(err, new(*client.NoAnswerError))
	if e.MayStart(o, err) || !e.HasChosenAgent(o) && hasNoAnswer {
		return diagnoseAlone(ctx, e, addrs)
	}
	return found, err
}

// formatDiagnosis returns two lines for each finding, or the list of what was examined.
func formatDiagnosis(d *api.Diagnosis, isTerminal bool) string {
	var b strings.Builder
	for i := range d.Findings {
		f := &d.Findings[i]
		b.WriteString(printable.Text(f.Text) + "\n    " + printable.Text(agentcmd.Remedy(f)) + "\n")
	}
	if len(d.Findings) == 0 {
		heading := "Nothing was found. Examined:\n" // existing scripts may look for these words
		if isTerminal {
			heading = "No problems found. Checked:\n"
		}

		b.WriteString(heading)
		for _, c := range d.Checked {
			b.WriteString("    " + printable.Text(c) + "\n")
		}
	}
	return b.String()
}

// aloneWait is how long diagnoseAlone waits for another member. A pool sends an announcement about every 3 s.
const aloneWait = 5 * time.Second

// diagnoseAlone reports that no agent is running on this host, and starts a temporary agent to
// check the rest.
func diagnoseAlone(ctx context.Context, e *cmdutil.Env, addrs []string) (api.Diagnosis, error) {
	list := []api.Finding{{Cause: api.CauseNoAgent, Text: "no agent is running on this host", Remedy: "start one", Command: "scagent agent"}}
	if portTaken(ctx) {
		list = append(list, api.Finding{
			Cause: api.CausePortTaken,
			Text:  fmt.Sprintf("another user's agent or another program is using port %d on this host", port.DefaultNumber),
			Remedy: `ask that user to share the agent with -api-group, or for a code from "scagent invite". ` +
				"Your own agent takes another port, which other hosts then need in -join. To find the program",
			Command: fmt.Sprintf("ss -lntup 'sport = :%d'", port.DefaultNumber),
		})
	}

	dir, err := os.MkdirTemp("", "scagent-doctor-")
	if err != nil {
		dir = os.DevNull // no secret can be created below it, so the agent reports the failure
	} else {
		defer os.RemoveAll(dir)
	}

	found := api.Diagnosis{Checked: []string{}}
	cl, leave, err := agentcmd.StartLocal(ctx, e, &agentcmd.LocalStart{
		LocalOptions: agentcmd.LocalOptions{Cluster: e.Getenv("SCAGENT_CLUSTER")},
		Wait:         aloneWait,
		Settle:       agentcmd.SettleTime,
		AwaitOthers:  true,
		SpareSecret:  filepath.Join(dir, "secret"), // a diagnosis changes nothing
	})
	if err != nil {
		list[0].Text += ", and a temporary one failed to start: " + err.Error()
		found.Findings = list
		return found, nil
	}
	defer leave()

	members, err := cl.Members(ctx)
	if err == nil {
		found, err = cl.Diagnose(ctx, addrs...)
	}

	if i := slices.IndexFunc(members, func(m api.Member) bool { return !m.Self && m.Status == "alive" }); i >= 0 {
		list[0].Text += fmt.Sprintf(", but %q was found at %s", members[i].Name, net.JoinHostPort(members[i].Addr, strconv.Itoa(members[i].Port)))
	}
	found.Findings = append(list, found.Findings...)
	return found, err
}

// portTaken reports whether the default agent port is already in use, for TCP or UDP.
func portTaken(ctx context.Context) bool {
	at := net.JoinHostPort("", strconv.Itoa(port.DefaultNumber))
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", at)
	if err == nil {
		l.Close()
		var c net.PacketConn
		if c, err = (&net.ListenConfig{}).ListenPacket(ctx, "udp", at); err == nil {
			c.Close()
		}
	}
	return errno.Is(err, syscall.EADDRINUSE)
}
