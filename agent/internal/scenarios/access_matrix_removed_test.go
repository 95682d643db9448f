//go:build integration

package scenarios

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/test/harness/beacontest"
)

// TestAccessMatrixAfterRemoval tries every door of the network with the credentials of a removed host. The local API
// does not depend on the secret.
func TestAccessMatrixAfterRemoval(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		old := secret.New()
		withSecret, file := agentlab.SecretFiles(t, old)
		dir := t.TempDir()
		h := &host{group: beacontest.New()}
		c := agenttest.New(t, 4, withSecret, func(i int, cfg *agent.Config) {
			cfg.StateDir = filepath.Join(dir, cfg.Name)
			if i == 1 {
				h.cluster = cfg.Cluster
				cfg.Multicast = true
				cfg.BeaconNetwork = h.group
				cfg.Roles = []membership.Role{membership.RoleWorker, membership.RoleMaster, membership.RoleTracker}
			}
		})
		c.WaitMembers(t)
		(&agentlab.KeptPool{Cluster: c, T: t}).Keep("n2")

		// n4 is off, so only the caller causes rejections. n3 is off, and stays.
		c.Kill(3)
		c.Kill(4)
		if _, err := agentlab.ClientOf(t, c, 2).Remove(t.Context(), api.RemoveRequest{Hosts: []string{"n4"}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)

		network := c.Net.Host(c.Host(4))
		pool, _ := jobs.PoolOf(c.Agent(1).Members())
		self := c.Agent(1).Self()
		h.Agent = c.Agent(1)
		h.network = network
		h.id = self.ID
		h.addr = self.AddrPort.String()
		h.name = self.ID + "." + self.Boot
		h.keeper = &host{network: network, id: c.Agent(2).Self().ID, addr: c.Agent(2).Self().AddrPort.String()}
		h.pool = &host{network: network, id: pool.ID, addr: pool.AddrPort.String()}

		keyOf := func(i int) ed25519.PrivateKey {
			seed, err := os.ReadFile(filepath.Join(dir, fmt.Sprint("n", i), "node.key"))
			if err != nil {
				t.Fatal(err)
			}
			return ed25519.NewKeyFromSeed(seed)
		}
		current, err := secret.Load(file(1))
		if err != nil {
			t.Fatal(err)
		}
		rotated, err := secret.Chain{{Secret: old}}.Rotate(time.Now(), secret.Grace)
		if err != nil {
			t.Fatal(err)
		}

		networkDoors := doors[:len(doors)-len(localAPI)]
		closed := strings.Repeat("n", len(networkDoors))
		for _, row := range []struct {
			name  string
			chain secret.Chain
			key   ed25519.PrivateKey // nil: a new one for each door
			gets  string
			share string // the prefix of the secret that the exchange of removals returns
		}{
			{"removed host", secret.Chain{{Secret: old}}, keyOf(4), closed, ""},
			{"removed host with a new key", secret.Chain{{Secret: old}}, nil, closed, ""},
			{"removed host with a token", secret.Chain{{Secret: old.Token()}}, keyOf(4), closed, ""},
			{"removed host after its own rotation", rotated, keyOf(4), closed, ""},
			{"member that was off", secret.Chain{{Secret: old}}, keyOf(3), closed, "sck1-"},
			{"member that was off, with a token", secret.Chain{{Secret: old.Token()}}, keyOf(3), closed, "scw1-"},
			{"new secret", current, nil, matrix[1].gets, ""},
		} {
			for i, d := range networkDoors {
				if got, want := d.in(t, h, newCaller(t, row.chain, row.key)), row.gets[i] == 'y'; got != want {
					t.Errorf("%s, %s: got in: %t, want %t", row.name, d.name, got, want)
				}
			}

			who := newCaller(t, row.chain, row.key)
			answer := byKeyOnly(t, h, who, "POST", "/scagent/v1/removal")
			for _, prefix := range []string{"sck1-", "scw1-"} {
				if got, want := strings.Contains(answer, prefix), row.share == prefix; got != want {
					t.Errorf("%s: the exchange of removals returns %s…: %t, want %t", row.name, prefix, got, want)
				}
			}

			answer = byKeyOnly(t, h, who, "GET", "/scagent/v1/secret")
			if got, want := answer != "", row.gets != closed; got != want {
				t.Errorf("%s: gets the secret on a connection for removals: %t, want %t", row.name, got, want)
			}
		}
	})
}

// A connection that a host has opened before its removal ends with the removal.
func TestRemovalClosesOpenConnections(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 3, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		self := p.Agent(2).Self()
		h := &host{network: p.Net.Host(p.Host(3)), id: self.ID, addr: self.AddrPort.String()}
		conn, err := newCaller(t, p.Chain(3), nil).connect(t, h, port.SortHTTP, true)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		synctest.Wait()

		begin := time.Now()
		p.Remove(1, "n3")
		if _, err := conn.Read(make([]byte, 1)); err == nil || time.Since(begin) > time.Second {
			t.Errorf("the connection ends after %v with %v, want at once", time.Since(begin), err)
		}
	})
}

// newCaller returns a caller with a key, or with a new one if that is nil.
func newCaller(t *testing.T, chain secret.Chain, key ed25519.PrivateKey) *caller {
	t.Helper()
	if key == nil {
		_, key, _ = ed25519.GenerateKey(nil) // never fails, see crypto/rand
	}
	keys, err := secret.NewKeyring(secret.Config{Chain: chain, Key: key})
	if err != nil {
		t.Fatal(err)
	}
	return &caller{keys: keys, secret: chain.Current()}
}

// byKeyOnly sends the caller's claims on a connection that proves only its key. It returns nothing if that is rejected.
func byKeyOnly(t *testing.T, h *host, c *caller, method, path string) string {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialTLSContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := h.dial(ctx)
			if err != nil {
				return nil, err
			}
			return tls.Client(conn, c.keys.KeyOnlyClient(h.id)), nil
		},
	}}
	body, err := json.Marshal(map[string]any{"claims": c.keys.Chain().Claims(c.node())})
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), method, "https://"+h.addr+path, strings.NewReader(string(body)))
	if err != nil {
		t.Fatal(err)
	}

	res, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		return ""
	}
	return string(b)
}
