package agentcmd

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

func TestLocalAgentUsesFreePort(t *testing.T) {
	for bind, want := range map[string]string{"": ":0", "10.0.0.1": "10.0.0.1:0", "[::1]": "[::1]:0", "::1": "[::1]:0", ":7000": ":7000", "10.0.0.1:7000": "10.0.0.1:7000"} {
		if got := anyPort(bind); got != want {
			t.Errorf("-bind %q is %q; want %q", bind, got, want)
		}
	}
}

func TestLocalMasterJoinsSubmitsAndLeaves(t *testing.T) {
	c := agenttest.Loopback(t, 2, func(_ int, cfg *agent.Config) { cfg.SecretFile = agent.DefaultSecretFile() })
	c.WaitMembers(t)
	self := c.Agent(1).Self()
	con := cmdtest.NewConsole("")
	o := &LocalStart{Wait: 10 * time.Second, Settle: SettleTime}
	o.Join, o.Cluster, o.Bind, o.NoMulticast = []string{self.AddrPort.String()}, c.Agent(1).Info().Cluster, "127.0.0.1", true
	cl, leave, err := StartLocal(t.Context(), &con.Env, o)
	if err != nil {
		t.Fatal(err)
	}
	members, err := cl.Members(t.Context())
	if err != nil || len(members) != 3 || countOthers(members) != 2 {
		t.Errorf("members = %+v, %v; want three", members, err)
	}
	stream, err := cl.SubmitFollow(t.Context(), api.SubmitRequest{
		Task: api.TaskSpec{Kind: tasks.Function, Name: "scagent.noop"}, Target: tasks.Target{All: true}})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		for {
			e, err := stream.Next()
			if err != nil {
				t.Fatal(err)
			}
			if e.Type == api.StreamResult {
				if e.Result.State != tasks.StateDone {
					t.Errorf("result %+v", e.Result)
				}
				break
			}
		}
	}
	stream.Close()
	leave()
	deadline := time.After(10 * time.Second)
	for {
		n := 0
		for _, m := range c.Agent(1).APIMembers() {
			if m.Status == "left" {
				n++
			}
		}
		if n == 1 {
			break
		}
		select {
		case <-deadline:
			t.Fatalf("members %+v; want one that left", c.Agent(1).APIMembers())
		case <-time.After(10 * time.Millisecond):
		}
	}
	if con.Err.String() != "" {
		t.Errorf("said %s", con.Err.String())
	}
}

func TestLocalMasterStartErrors(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0") // it never answers
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	silent := l.Addr().String()
	packets, err := net.ListenPacket("udp", silent)
	if err != nil {
		t.Fatal(err)
	}
	defer packets.Close()
	for _, c := range []struct {
		name string
		set  func(*LocalStart)
		want string
	}{
		{"no answer", func(o *LocalStart) { o.Join, o.Bind = []string{silent}, "127.0.0.1" }, "joining " + silent + " failed after 50ms"},
		{"no multicast and no address", func(o *LocalStart) {}, "-no-multicast needs -join"},
		{"secret", func(o *LocalStart) { o.Join, o.secretFile = []string{silent}, "/nowhere/x" }, "secret file /nowhere/x: no such file"},
		{"remedy for the secret", func(o *LocalStart) { o.Join, o.secretFile = []string{silent}, "/nowhere/x" }, "SCAGENT_SECRET_FILE=/nowhere/x scagent join -code CODE"},
		{"bad address", func(o *LocalStart) { o.Join, o.Bind = []string{silent}, "nonsense" }, "nonsense"},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := &LocalStart{Wait: 50 * time.Millisecond}
			o.NoMulticast, o.Cluster = true, "test-nobody"
			c.set(o)
			_, _, err := StartLocal(t.Context(), &cmdtest.NewConsole("").Env, o)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("startLocal = %v, want %q", err, c.want)
			}
		})
	}
}
