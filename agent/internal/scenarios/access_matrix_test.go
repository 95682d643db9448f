//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/internal/caches"
	"github.com/scagent/scagent/agent/internal/fleet"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/agent/internal/mounts"
	"github.com/scagent/scagent/agent/internal/usage"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/seal"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/test/harness/beacontest"
)

// caller is a node with or without a secret.
type caller struct {
	keys   *secret.Keyring // nil: none
	secret *secret.Secret  // likewise
}

// host is the called agent, in a secured pool and with all roles.
type host struct {
	*agent.Agent
	group      *beacontest.Network
	cluster    string
	id, addr   string
	name       string // in gossip
	secretFile string
	socket     string       // of the local API
	token      string       // for it over TCP
	network    port.Network // of the caller; nil: loopback

	keeper, pool *host // in a second cluster with the same secret: its keeper, and the member pool
}

// door is a protocol or socket through which a caller can reach the agent.
type door struct {
	name string
	// in reports whether the caller got in. It waits for an answer, or until the host
	// has counted a rejection.
	in func(t *testing.T, h *host, c *caller) bool
}

var doors = append([]door{
	{"gossip UDP", byPacket},
	{"gossip TCP", byStream},
	{"link", func(t *testing.T, h *host, c *caller) bool { return byLink(t, h, c, nil) }},
	{"task over a link", func(t *testing.T, h *host, c *caller) bool {
		task := &tasks.Task{Kind: tasks.JS, Source: "() => 1"}
		return byLink(t, h, c, task)
	}},
	{"tracker REST with a certificate", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "GET", "/hostsAvailable", true, nil) != ""
	}},
	{"tracker REST with a signature", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "GET", "/hostsAvailable", false, nil) != ""
	}},
	{"tracker REST, announcing", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "POST", "/hostsAvailable", false, []byte(`{"addr":"10.9.9.9","port":1,"role":"worker"}`)) != ""
	}},
	{"content with a certificate", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "GET", blobOf(t, h), true, nil) == "contents"
	}},
	{"content with a signature", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "GET", blobOf(t, h), false, nil) == "contents"
	}},
	{"content that is passed on, with a certificate", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "GET", blobOf(t, h)+"/checked", true, nil) == "contents"
	}},
	{"content that is passed on, with a signature", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "GET", blobOf(t, h)+"/checked", false, nil) == "contents"
	}},
	{"the secret itself", func(t *testing.T, h *host, c *caller) bool {
		return strings.Contains(byHTTP(t, h, c, "GET", "/scagent/v1/secret", true, nil), "sck1-")
	}},
	{"a task with a certificate", func(t *testing.T, h *host, c *caller) bool {
		return strings.Contains(byHTTP(t, h, c, "GET", taskOf(t, h), true, nil), `"kind":"function"`)
	}},
	{"a task with a signature", func(t *testing.T, h *host, c *caller) bool {
		return strings.Contains(byHTTP(t, h, c, "GET", taskOf(t, h), false, nil), `"kind":"function"`)
	}},
	{"cancelling a task", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "POST", taskOf(t, h)+"/cancel", true, nil) != ""
	}},
	{"what a run does", func(t *testing.T, h *host, c *caller) bool {
		path := strings.Replace(taskOf(t, h), "/tasks/", "/runs/", 1) + "/events"
		return strings.Contains(byHTTP(t, h, c, "GET", path, true, nil), `"result"`)
	}},
	{"events with a certificate", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "GET", bus.Path+"log?from=1&boot="+h.Self().Boot, true, nil) != ""
	}},
	{"events with a signature", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "GET", bus.Path+"log?from=1&boot="+h.Self().Boot, false, nil) != ""
	}},
	{"beacon", byBeacon},
	{"status of a keeper with a certificate", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "POST", keeper.Path+"status", true, []byte("0")) != ""
	}},
	{"status of a keeper with a signature", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "POST", keeper.Path+"status", false, []byte("0")) != ""
	}},
	{"log of a keeper without its key", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h.keeper, c, "POST", keeper.Path+"messages", true, []byte("damaged")) != "" // a keeper would get 409
	}},
	{"list of the member pool", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h.pool, c, "GET", "/scagent/v1/runs", true, nil) != ""
	}},
	{"submission to the member pool", func(t *testing.T, h *host, c *caller) bool {
		body := []byte(`{"task":{"kind":"function","name":"scagent.noop"}}`)
		return byHTTP(t, h.pool, c, "POST", "/scagent/v1/tasks", true, body) != ""
	}},
	{"listing the cache", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "GET", caches.Path, true, nil) != ""
	}},
	{"clearing the cache", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "DELETE", caches.Path, true, nil) != ""
	}},
	{"changing the host", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "POST", fleet.Path, true, []byte(`{"data":{"set":{"rack":4}}}`)) != ""
	}},
	{"usage of tasks", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "POST", usage.Path, true, []byte("[]")) != ""
	}},
	{"exec with a certificate", bySession(`"exec":{}`, true)},
	{"exec with a signature", bySession(`"exec":{}`, false)},
	{"forward with a certificate", bySession(`"forward":{"port":8888}`, true)},
	{"forward with a signature", bySession(`"forward":{"port":8888}`, false)},
	{"asking for mounts", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "POST", mounts.Path, true, []byte(`[{"dir":"/data"}]`)) != ""
	}},
	{"asking for the path of a project", func(t *testing.T, h *host, c *caller) bool {
		return byHTTP(t, h, c, "POST", mounts.ProjectPath, true, []byte(`{"project":{"path":"/usr/p"}}`)) != ""
	}},
}, localAPI...)

// matrix lists for each caller which doors are open: y or n, in their order.
var matrix = []struct {
	name string
	gets string
	make func(now, old *secret.Secret) *secret.Secret
}{
	{"no secret", "nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnynyn", func(_, _ *secret.Secret) *secret.Secret { return nil }},
	{"right", "yyyyyyyynynyynyyynyynnyyyyyyynynyyynyn", func(now, _ *secret.Secret) *secret.Secret { return now }},
	{"wrong", "nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnynyn", func(_, _ *secret.Secret) *secret.Secret { return secret.New() }},
	{"worker-only", "yyynyyyynynnnnnnynynnnnnnnnnnnnnnnynyn", func(now, _ *secret.Secret) *secret.Secret { return now.Token() }},
	{"rotated-out", "nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnynyn", func(_, old *secret.Secret) *secret.Secret { return old }},
	{"worker-only, rotated-out", "nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnynyn", func(_, old *secret.Secret) *secret.Secret { return old.Token() }},
}

// TestAccessMatrix tries every door of an agent in a secured pool with every kind of credentials.
// TestAccessMatrixAfterRemoval tries them with the credentials of a removed host.
func TestAccessMatrix(t *testing.T) {
	now, old := secret.New(), secret.New()
	chain := secret.Chain{{Secret: now}, {Secret: old, Until: time.Now().Add(-time.Minute)}}
	h := secured(t, chain)
	h.keeper = secured(t, chain)
	h.pool = startPool(t, h.keeper)
	for _, row := range matrix {
		if len(row.gets) != len(doors) {
			t.Fatalf("row %q has %d cells, want %d", row.name, len(row.gets), len(doors))
		}
		for i, d := range doors {
			t.Run(row.name+"/"+d.name, func(t *testing.T) {
				c := &caller{secret: row.make(now, old)}
				if c.secret != nil {
					_, key, err := ed25519.GenerateKey(rand.Reader)
					if err != nil {
						t.Fatal(err)
					}
					if c.keys, err = secret.NewKeyring(secret.Config{Chain: secret.Chain{{Secret: c.secret}}, Key: key}); err != nil {
						t.Fatal(err)
					}
				}
				if got, want := d.in(t, h, c), row.gets[i] == 'y'; got != want {
					t.Errorf("got in: %t, want %t", got, want)
				}
			})
		}
	}
	if n := len(h.Members()); n != 1 {
		t.Errorf("the pool has %d members, want only the host: %+v", n, h.Members())
	}
}

// secured starts the host on loopback.
func secured(t *testing.T, chain secret.Chain) *host {
	t.Helper()
	cfg := agent.DefaultConfig()
	cfg.SecretFile = filepath.Join(t.TempDir(), "secret")
	if err := chain.Save(cfg.SecretFile); err != nil {
		t.Fatal(err)
	}
	h := &host{group: beacontest.New(), cluster: "matrix-" + rand.Text()}
	cfg.Name, cfg.Temporary, cfg.Cluster, cfg.Bind, cfg.BeaconNetwork = "host", true, h.cluster, "127.0.0.1:0", h.group
	cfg.HTTP = "127.0.0.1:0"
	cfg.Roles = []membership.Role{membership.RoleWorker, membership.RoleMaster, membership.RoleTracker}
	a, err := agent.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	self := a.Self()
	h.Agent, h.addr, h.name, h.secretFile = a, self.AddrPort.String(), self.ID+"."+self.Boot, cfg.SecretFile
	h.id = self.ID
	h.openAPI(t)
	return h
}

// startPool makes a host the keeper, and returns the member pool. That has no Agent.
func startPool(t *testing.T, h *host) *host {
	t.Helper()
	if err := h.Keep(t.Context(), api.KeepRequest{Hosts: []string{"host"}}); err != nil {
		t.Fatal(err)
	}
	var pool membership.Member
	decided(t, func() bool {
		pool, _ = jobs.PoolOf(h.Members())
		return pool.ID != "" && h.Keepers(t.Context()).Running
	}, func() bool { return false })
	return &host{id: pool.ID, addr: pool.AddrPort.String()}
}

// refused returns the sum of the counters of one kind of rejection.
func (h *host) refused(prefix string) (n uint64) {
	for k, v := range h.Info().Counters {
		if strings.HasPrefix(k, prefix) {
			n += v
		}
	}
	return n
}

// decided waits until one of two conditions holds, and returns which.
func decided(t *testing.T, yes, no func() bool) bool {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if yes() {
			return true
		}
		if no() {
			return false
		}
	}
	t.Fatal("the host neither let the caller in nor counted a refusal")
	return false
}

// node returns the id of the caller.
func (c *caller) node() string {
	if c.keys != nil {
		return c.keys.Node()
	}
	return strings.Repeat("a", 26)
}

// ping returns a ping of memberlist for the host, behind the label of the cluster.
func (h *host) ping(t *testing.T, c *caller) []byte {
	t.Helper()
	label := "scagent/2/" + h.cluster
	from := membership.GossipAddr(c.node())
	b := bytes.NewBuffer(append([]byte{244, byte(len(label))}, label...))
	b.WriteByte(0)
	err := codec.NewEncoder(b, &codec.MsgpackHandle{}).Encode(map[string]any{
		"SeqNo": 7, "Node": h.name, "SourceAddr": from.Addr().AsSlice(), "SourcePort": from.Port(), "SourceNode": c.node() + ".1",
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// callerSocket opens a UDP socket on the caller's host.
func (h *host) callerSocket(t *testing.T) (net.PacketConn, error) {
	if h.network == nil {
		return net.ListenPacket("udp", "127.0.0.1:0")
	}

	l, packets, err := h.network.Listen(t.Context(), "0.0.0.0:0")
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { l.Close() })
	return packets, nil
}

// dial opens a TCP connection from the caller's host.
func (h *host) dial(ctx context.Context) (net.Conn, error) {
	if h.network == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", h.addr)
	}
	return h.network.Dial(ctx, h.addr)
}

func byPacket(t *testing.T, h *host, c *caller) bool {
	s, err := h.callerSocket(t)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	b := h.ping(t, c)
	var sealer *seal.Sealer
	if c.keys != nil {
		sealer = seal.New(c.keys.Node(), 1, func() []seal.Key {
			k := c.keys.GossipKeys()[0]
			return []seal.Key{{Tag: k.Tag, Secret: k.Secret}}
		})
		b = sealer.Seal(nil, b, membership.GossipAddr(h.Self().ID))
	}
	before := h.refused("gossip_refused_packet_")
	to, err := net.ResolveUDPAddr("udp", h.addr)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.WriteTo(b, to); err != nil {
		t.Fatal(err)
	}
	return decided(t, func() bool {
		buf := make([]byte, 2000)
		s.SetReadDeadline(time.Now().Add(time.Millisecond))
		n, _, err := s.ReadFrom(buf)
		if err != nil || sealer == nil {
			return err == nil
		}
		_, err = sealer.Open(nil, buf[:n], membership.GossipAddr(c.node()))
		return err == nil
	}, func() bool { return h.refused("gossip_refused_packet_") > before })
}

// connect dials the host with the certificate of the caller, if it has one.
func (c *caller) connect(t *testing.T, h *host, sort port.Sort, certificate bool) (net.Conn, error) {
	t.Helper()
	config := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{sort.ALPN()}}
	if c.keys != nil && certificate {
		config = c.keys.Client(sort.ALPN(), h.id)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	plain, err := h.dial(ctx)
	if err != nil {
		return nil, err
	}

	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		plain.Close()
		return nil, err
	}
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	return conn, nil
}

func byStream(t *testing.T, h *host, c *caller) bool {
	dials := []func() (net.Conn, error){func() (net.Conn, error) { return c.connect(t, h, port.SortGossip, true) }}
	if c.keys == nil {
		dials = append(dials, func() (net.Conn, error) { return h.dial(t.Context()) })
	}
	for _, dial := range dials {
		conn, err := dial()
		if err != nil {
			continue
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(10 * time.Second))
		if _, err := conn.Write(h.ping(t, c)); err != nil {
			continue
		}
		if n, _ := conn.Read(make([]byte, 1)); n > 0 {
			return true
		}
	}
	return false
}

// answers records the frames that a worker sends to a master.
type answers struct {
	wire.FromWorker
	mu  sync.Mutex
	all []string
}

func (a *answers) note(s string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.all = append(a.all, s)
}

func (a *answers) Accept(*wire.Link, wire.Key, bool)                       { a.note("accepted") }
func (a *answers) Reject(_ *wire.Link, _ wire.Key, _ tasks.Code, _ string) { a.note("rejected") }
func (a *answers) Started(*wire.Link, wire.Key)                            { a.note("started") }
func (a *answers) Output(*wire.Link, wire.Key, wire.Stream, []byte)        {}
func (a *answers) Result(_ *wire.Link, _ wire.Key, o *tasks.Outcome) {
	a.note("result " + string(o.Value))
}

func (a *answers) has(s string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Contains(a.all, s)
}

// byLink opens a link. For a task it also offers the task: the caller got in if it gets the result.
func byLink(t *testing.T, h *host, c *caller, task *tasks.Task) bool {
	node := strings.Repeat("b", 26)
	if c.keys != nil {
		node = c.keys.Node()
	}
	said := &answers{}
	hub, err := wire.NewHub(wire.Config{
		Self:   wire.Hello{Node: node, Boot: "1", Cluster: h.cluster, Name: "caller"},
		Master: said, Lease: 10 * time.Second,
		Dial: func(context.Context, string) (net.Conn, error) { return c.connect(t, h, port.SortLink, true) },
	})
	if err != nil {
		t.Fatal(err)
	}
	hub.Start()
	defer hub.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	l, err := hub.Connect(ctx, h.Self().ID)
	if err != nil || task == nil {
		return err == nil
	}
	forbidden := h.refused("links_forbidden")
	if err := l.SendOffer(&wire.Offer{Key: wire.Key{Task: tasks.ID{1}, N: 1}, Slots: 1, Spec: wire.AppendTask(nil, task)}); err != nil {
		t.Fatal(err)
	}
	return decided(t, func() bool { return said.has("result 1") }, func() bool { return h.refused("links_forbidden") > forbidden })
}

func blobOf(t *testing.T, h *host) string {
	t.Helper()
	hash, _, err := h.PutBlob(t.Context(), strings.NewReader("contents"))
	if err != nil {
		t.Fatal(err)
	}
	return "/scagent/v1/blob/" + hash
}

// taskOf returns the path at which other nodes ask about a task of the host.
func taskOf(t *testing.T, h *host) string {
	t.Helper()
	run, err := h.Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "scagent.noop"}, tasks.Any()))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := run.Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	return "/scagent/v1/tasks/" + run.Tasks()[0].ID.String()
}

// byHTTP returns the answer to a request, or nothing if it was rejected. The request has
// the caller's certificate or signature.
func byHTTP(t *testing.T, h *host, c *caller, method, path string, certificate bool, body []byte) string {
	client := &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialTLSContext: func(context.Context, string, string) (net.Conn, error) {
			return c.connect(t, h, port.SortHTTP, certificate)
		},
	}}
	req, err := http.NewRequestWithContext(t.Context(), method, "https://"+h.addr+path, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	if c.secret != nil && !certificate {
		req.Header.Set("Authorization", c.secret.SignRequest(method, path, body, time.Now()))
	}
	res, err := client.Do(req)
	if err != nil {
		return ""
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode >= http.StatusMultipleChoices {
		if res.StatusCode != http.StatusUnauthorized && res.StatusCode != http.StatusForbidden {
			t.Errorf("%s %s: %s %q, want 200, 401 or 403", method, path, res.Status, b)
		}
		return ""
	}
	return string(b)
}

// byBeacon announces a node. The caller got in if the host tries to join it.
func byBeacon(t *testing.T, h *host, c *caller) bool {
	cfg := beacon.Config{
		Cluster: h.cluster, Node: strings.Repeat("c", 26), Boot: "1", Name: "caller", Addr: netip.MustParseAddrPort("127.0.0.1:9"),
		Network: h.group, Known: func(string) bool { return true }, OnStranger: func(beacon.Heard) {},
	}
	if c.keys != nil {
		cfg.Node, cfg.Keys = c.keys.Node(), c.keys.BeaconKeys
	}
	b, err := beacon.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	strangers, refused := h.refused("beacon_strangers"), h.refused("beacon_refused")
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	return decided(t, func() bool { return h.refused("beacon_strangers") > strangers }, func() bool { return h.refused("beacon_refused") > refused })
}
