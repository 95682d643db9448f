//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/beacontest"
)

// lan is a network of hosts that have each made a secret of their own.
type lan struct {
	*agenttest.Cluster
	t       *testing.T
	dir     string
	beacons *beacontest.Network

	mu  sync.Mutex
	log bytes.Buffer // of all agents, at all levels
}

func newLAN(t *testing.T, n int, opts ...any) *lan {
	l := &lan{t: t, dir: t.TempDir(), beacons: beacontest.New()}

	own := agenttest.Option(func(i int, cfg *agent.Config) {
		cfg.StateDir = filepath.Join(l.dir, cfg.Name, "state")
		cfg.NewSecretFile = l.secretFile(i)
		cfg.KeepSettings = true
		cfg.Join = nil
		cfg.Multicast = true
		cfg.BeaconNetwork = l.beacons
		cfg.Logger = log.New(l, cfg.Name+" ", 0)
	})
	l.Cluster = agenttest.New(t, n, append([]any{own}, opts...)...)
	return l
}

func onLAN(t *testing.T, n int, test func(t *testing.T, l *lan), opts ...any) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, newLAN(t, n, opts...)) })
}

func (l *lan) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log.Write(line)
}

func (l *lan) logged() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log.String()
}

func (l *lan) secretFile(i int) string { return filepath.Join(l.dir, fmt.Sprint("n", i), "secret") }

func (l *lan) invite(i int, r api.InviteRequest) api.Invitation {
	l.t.Helper()
	invitation, err := l.Agent(i).Invite(r)
	if err != nil {
		l.t.Fatal(err)
	}
	return invitation
}

func (l *lan) code(i, uses int) string {
	return l.invite(i, api.InviteRequest{Seconds: 600, Uses: uses}).ShortCode
}

// join lets host i use a code. why is a part of the expected error, or empty.
func (l *lan) join(i int, code, why string) {
	l.t.Helper()
	_, err := l.Agent(i).JoinInvited(code, false)
	wantJoin(l.t, err, why)
}

// wantMembers checks how many live members each host sees, after time enough for any gossip.
func (l *lan) wantMembers(counts ...int) {
	l.t.Helper()
	time.Sleep(20 * time.Second)

	for i, want := range counts {
		alive := 0
		for _, m := range l.Agent(i + 1).KnownMembers() {
			if m.Status == membership.Alive {
				alive++
			}
		}
		if alive != want {
			l.t.Errorf("n%d sees %d members, want %d\n%s", i+1, alive, want, l.logged())
		}
	}
}

func TestShortCodeAddsRunningHostWithItsJobs(t *testing.T) {
	g := &agentlab.Gate{}
	onLAN(t, 3, func(t *testing.T, l *lan) {
		g.Let = make(chan struct{})
		l.wantMembers(1, 1, 1)

		id := l.Agent(2).Self().ID
		own, _ := secret.Load(l.secretFile(2))
		running, err := l.Agent(2).Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.Any()))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)

		code := l.code(1, 1)
		if !secret.IsReplaceable(l.secretFile(1)) {
			t.Error("an unused invitation has made the secret a shared one")
		}
		l.join(2, " "+strings.ToUpper(strings.ReplaceAll(code, "-", "")), "")
		l.wantMembers(2, 2, 1)

		close(g.Let)
		if rs, err := running.Wait(t.Context()); err != nil || rs[0].State != tasks.StateDone || rs[0].Attempt != 1 || l.Agent(2).Self().ID != id {
			t.Errorf("the guest's task ended as %+v, %v; want done in attempt 1", rs, err)
		}

		// The pool must never learn to accept the guest's old secret.
		time.Sleep(3 * time.Minute)
		for i := 1; i <= 2; i++ {
			chain, _ := secret.Load(l.secretFile(i))
			if len(chain) != 1 || chain.Has(own.Current()) || secret.IsReplaceable(l.secretFile(i)) || !secret.IsUnasked(l.secretFile(i)) {
				t.Errorf("n%d has the secrets %v, want only the inviter's, shared and unasked", i, chain)
			}
		}
		if old, _ := secret.Load(l.secretFile(2) + secret.OldSuffix); !old.Equal(own) {
			t.Errorf("the guest has kept %v as its old secret, want %v", old, own)
		}

		l.Agent(2).Close()
		l.Restart(t, 2)
		l.wantMembers(2, 2, 1)
		l.join(2, code, "")

		for _, text := range []string{code, strings.ReplaceAll(code, "-", ""), "scg1-", "sck1-"} {
			if strings.Contains(strings.ToLower(l.logged()), text) {
				t.Errorf("a log contains %s:\n%s", text, l.logged())
			}
		}
	}, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(g) }))
}

func TestBadCodesAdmitNobody(t *testing.T) {
	// Each case returns a code for the third host, as a short code and as a long invitation.
	for name, spoil := range map[string]func(l *lan, i api.Invitation) api.Invitation{
		"wrong": func(_ *lan, i api.Invitation) api.Invitation {
			long, _ := invite.Parse(i.Code)
			long.Key[0]++
			return api.Invitation{ShortCode: invite.NewShortCode().Text(), Code: long.Text()}
		},
		"expired": func(_ *lan, i api.Invitation) api.Invitation {
			time.Sleep(time.Until(i.Until))
			return i
		},
		"withdrawn": func(l *lan, i api.Invitation) api.Invitation {
			if _, err := clientUntilEnd(l.t, l.Agent(1)).WithdrawInvitation(l.t.Context(), i.ShortCode); err != nil {
				l.t.Fatal(err)
			}
			return i
		},
		"used": func(l *lan, i api.Invitation) api.Invitation {
			l.join(2, i.ShortCode, "")
			return i
		},
	} {
		t.Run(name, func(t *testing.T) {
			onLAN(t, 4, func(t *testing.T, l *lan) {
				good := l.invite(1, api.InviteRequest{Seconds: 60, Uses: 1})

				// The fourth host opens the envelope in time, but asks for the secret too late.
				typed, _ := invite.ParseTyped(good.ShortCode)
				early := invite.Guest{File: l.secretFile(4), Dial: l.Net.Host(l.Host(4)).Dial, LAN: l.beacons}
				if _, err := early.Find(t.Context(), typed); err != nil {
					t.Fatal(err)
				}

				bad := spoil(l, good)
				l.join(3, bad.ShortCode, "used or expired")
				l.join(3, bad.Code, "scagent invite")
				l.join(4, bad.ShortCode, "scagent invite")

				time.Sleep(20 * time.Second)
				for _, i := range []int{3, 4} {
					if n := len(l.Agent(i).KnownMembers()); n != 1 || !secret.IsReplaceable(l.secretFile(i)) {
						t.Errorf("n%d has %d members, or another secret", i, n)
					}
				}
				if name == "wrong" {
					l.join(3, good.ShortCode, "")
				}
			})
		})
	}
}

// impostor answers at the address of the ninth host, and records all requests.
func (l *lan) impostor(envelopes [][]byte) (requests func() string) {
	listener, _, err := l.Net.Host(l.Host(9)).Listen(l.t.Context(), l.Host(9)+":44201")
	if err != nil {
		l.t.Fatal(err)
	}
	keys, _ := secret.NewKeyring(secret.Config{Chain: secret.Chain{{Secret: secret.New()}}, Key: newNodeKey()})

	heard := &lan{}
	server := &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		dump, _ := httputil.DumpRequest(r, true)
		heard.Write(dump)
		json.NewEncoder(w).Encode(envelopes)
	})}
	go server.Serve(tls.NewListener(listener, keys.Server("http/1.1")))
	l.t.Cleanup(func() { server.Close() })
	return heard.logged
}

func newNodeKey() ed25519.PrivateKey {
	_, key, _ := ed25519.GenerateKey(nil)
	return key
}

func TestHostThatAnswersForInviterLearnsNothing(t *testing.T) {
	onLAN(t, 2, func(t *testing.T, l *lan) {
		code := l.code(1, 1)

		// Anybody can copy the envelope, and forge others.
		stranger := http.Client{Transport: &http.Transport{
			DisableKeepAlives: true,
			TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
			DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
				return l.Net.Host(l.Host(9)).Dial(ctx, addr)
			},
		}}
		res, err := stranger.Get("https://" + l.Host(1) + ":44201" + invite.EnvelopesPath)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()

		var copied [][]byte
		if err := json.NewDecoder(res.Body).Decode(&copied); err != nil || len(copied) != 1 {
			t.Fatalf("the inviter offers %d envelopes, %v; want 1", len(copied), err)
		}
		forged, _ := invite.NewShortCode().Seal(&invite.Code{Node: l.Agent(1).Self().ID, Addrs: []string{l.Host(9) + ":44201"}})
		requests := l.impostor([][]byte{forged, copied[0]})

		l.Cut(1, 2)
		l.beacons.SetReach(func(_, _ netip.Addr) bool { return false })
		l.join(2, code+"@"+l.Host(9), "doesn't have the inviting host's key")

		want := "GET " + invite.EnvelopesPath + " HTTP/1.1\r\nHost: " + l.Host(9) + ":44201\r\nConnection: close\r\nUser-Agent: Go-http-client/1.1\r\n\r\n"
		if got := requests(); got != want {
			t.Errorf("the impostor has received %q, want only %q", got, want)
		}

		// The stored envelope leads to the real inviter, once that can be reached.
		l.Heal(1, 2)
		l.join(2, code, "")
		l.wantMembers(2, 2)
	})
}

func TestOneCodeServesSimultaneousGuests(t *testing.T) {
	onLAN(t, 10, func(t *testing.T, l *lan) {
		code := l.code(1, 9)

		var wg sync.WaitGroup
		for i := 2; i <= 10; i++ {
			wg.Go(func() { l.join(i, code, "") })
		}
		wg.Wait()
		l.WaitMembers(t)
	})
}

func TestGuestRemembersNamesOfInviter(t *testing.T) {
	onLAN(t, 2, func(t *testing.T, l *lan) {
		long := l.invite(1, api.InviteRequest{Seconds: 600, Uses: 1}).Code
		typed, err := invite.ParseTyped(long + "@tracker.test,srv:pool.test,10.9.9.9,not/valid")
		if err != nil {
			t.Fatal(err)
		}

		guest := invite.Guest{File: filepath.Join(t.TempDir(), "secret"), Dial: l.Net.Host(l.Host(2)).Dial}
		code, err := guest.Find(t.Context(), typed)
		if err == nil {
			_, err = guest.Join(t.Context(), code)
		}

		want := append([]string{"tracker.test", "srv:pool.test"}, typed.Long.Addrs...)
		if got := invite.Seeds(nil, guest.File); err != nil || !slices.Equal(got, want) {
			t.Errorf("Join = %v, and the seeds are %q; want %q", err, got, want)
		}
	})
}

// n1 stands for a rebuilt tracker, and n2 for a member of its former pool.
func TestHintsNameCopyingForRebuiltTracker(t *testing.T) {
	onLAN(t, 3, func(t *testing.T, l *lan) {
		l.join(3, l.code(2, 1), "")
		if err := l.Agent(2).SetJoin([]string{"10.0.0.1"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)

		if err := l.Agent(2).JoinError(); !errors.Is(err, membership.ErrOtherSecret) || !strings.Contains(err.Error(), "copy") {
			t.Errorf("JoinError = %v, want ErrOtherSecret with the advice to copy the secret", err)
		}
		l.join(2, l.code(1, 1), "copy that file")
		l.join(1, invite.NewShortCode().Text()+"@10.0.0.99", "copy the pool's secret file")
	})
}

func TestShortCodeCrossesSubnetsThroughJoin(t *testing.T) {
	onLAN(t, 2, func(t *testing.T, l *lan) {
		time.Sleep(time.Minute)
		if err := l.Agent(2).JoinError(); !errors.Is(err, membership.ErrOtherSecret) || !strings.Contains(err.Error(), "scagent join -code") {
			t.Errorf("JoinError = %v, want ErrOtherSecret with the remedy", err)
		}
		if n := strings.Count(l.logged(), "Config.SecretFile"); n != 1 {
			t.Errorf("the program has warned %d times, want once:\n%s", n, l.logged())
		}

		l.join(2, l.code(1, 1), "")
		l.wantMembers(2, 2)
		if err := l.Agent(2).JoinError(); err != nil {
			t.Errorf("after the pairing, JoinError = %v", err)
		}
	}, agenttest.Option(func(i int, cfg *agent.Config) {
		cfg.Multicast = false
		if i == 2 {
			cfg.Join = []string{"10.0.0.1"}
		}
	}))
}

func TestOnlyBriefInvitationsWithAllRightsHaveShortCode(t *testing.T) {
	onLAN(t, 1, func(t *testing.T, l *lan) {
		const day = 24 * 60 * 60
		for r, want := range map[api.InviteRequest]bool{
			{Seconds: day, Uses: 1}:              true,
			{Seconds: day + 1, Uses: 1}:          false,
			{Seconds: 60, Uses: 1, Worker: true}: false,
		} {
			if got := l.invite(1, r).ShortCode; (got != "") != want {
				t.Errorf("Invite(%+v) has the short code %q", r, got)
			}
		}
	})
}

func TestHostOfRealPoolIsNeverMoved(t *testing.T) {
	onLAN(t, 3, func(t *testing.T, l *lan) {
		l.join(2, l.code(1, 1), "")
		other := l.invite(3, api.InviteRequest{Seconds: 600, Uses: 5})

		for _, i := range []int{1, 2} {
			l.join(i, other.ShortCode, `run "scagent invite" here instead`)
			l.join(i, other.Code, `run "scagent invite" here instead`)
		}
		l.join(3, other.ShortCode, "created on this host")
		l.wantMembers(2, 2, 1)

		if !secret.IsReplaceable(l.secretFile(3)) {
			t.Error("the third host has given its secret away")
		}
	})
}

func TestLoneKeeperDoesNotChangePools(t *testing.T) {
	onLAN(t, 2, func(t *testing.T, l *lan) {
		if err := l.Agent(2).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n2"}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)

		code := l.code(1, 1)
		l.join(2, code, "keep -none")

		if err := l.Agent(2).Keep(t.Context(), api.KeepRequest{None: true}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		l.join(2, code, "")
		l.wantMembers(2, 2)
	})
}

func TestWorkerTokenRestartsAgentAfterItsTasks(t *testing.T) {
	for _, now := range []bool{false, true} {
		t.Run(fmt.Sprint("now=", now), func(t *testing.T) {
			g := &agentlab.Gate{}
			onLAN(t, 2, func(t *testing.T, l *lan) {
				g.Let = make(chan struct{})
				defer close(g.Let)

				// Another agent of the guest's host has sent it a task.
				third := l.Add(t)
				if _, err := l.Agent(third).Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.On("n2"))); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)

				code := l.invite(1, api.InviteRequest{Seconds: 600, Uses: 1, Worker: true}).Code
				l.join(2, code, "")
				time.Sleep(time.Minute)
				if l.Agent(2).StartsAgain() {
					t.Fatal("the agent restarts during its task")
				}

				if !now {
					g.Let <- struct{}{}
				} else if _, err := l.Agent(2).JoinInvited(code, true); err != nil {
					t.Fatal(err)
				}
				<-l.Agent(2).Done()
				if !l.Agent(2).StartsAgain() {
					t.Error("the agent ends without a restart")
				}

				l.Kill(third)
				l.Agent(2).Close()
				l.Restart(t, 2)
				l.wantMembers(2, 2)
			}, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(g) }), agenttest.Option(secondAgentOf(2, 3)))
		})
	}
}

// secondAgentOf makes agent j a second agent on the host of agent i, with the same secret file.
func secondAgentOf(i, j int) func(int, *agent.Config) {
	var first agent.Config
	return func(n int, cfg *agent.Config) {
		switch n {
		case i:
			first = *cfg
		case j:
			cfg.NewSecretFile = first.NewSecretFile
			cfg.Network = first.Network
			cfg.Bind = strings.Replace(first.Bind, "44201", "44301", 1)
		}
	}
}

func TestAllAgentsOfHostFollowItIntoPool(t *testing.T) {
	onLAN(t, 3, func(t *testing.T, l *lan) {
		l.wantMembers(1, 2, 2)
		l.join(2, l.code(1, 1), "")
		l.wantMembers(3, 3, 3)
	}, agenttest.Option(secondAgentOf(2, 3)))
}

func TestHostsWithSharedHomeNeedNoCode(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	onLAN(t, 2, func(t *testing.T, l *lan) {
		l.wantMembers(2, 2)
		if secret.IsReplaceable(file) || !secret.IsUnasked(file) {
			t.Error("the secret that two hosts have is replaceable, or no longer unasked")
		}

		// The home isn't mounted.
		l.Kill(2)
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		cfg := agent.EmbeddedConfig()
		cfg.StateDir = filepath.Join(l.dir, "n2", "state")
		cfg.NewSecretFile = file
		if err := cfg.CheckHost(); err == nil || !strings.Contains(err.Error(), "is missing from "+file) {
			t.Errorf("a start without the shared secret: %v", err)
		}
	}, agenttest.Option(func(_ int, cfg *agent.Config) { cfg.NewSecretFile = file }))
}

func TestLonelyHostSaysWhyAndPoolStaysQuiet(t *testing.T) {
	onLAN(t, 3, func(t *testing.T, l *lan) {
		l.join(2, l.code(1, 1), "")
		time.Sleep(2 * time.Minute)

		for i, isLonely := range map[int]bool{1: false, 3: true} {
			a := l.Agent(i)
			s := agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "none"}, tasks.Any())
			_, noMatch := a.Submit(t.Context(), s)
			found, _ := a.Diagnose(t.Context(), nil)

			for what, text := range map[string]string{"info": a.Info().Neighbours, "submit": fmt.Sprint(noMatch), "doctor": fmt.Sprint(found.Findings)} {
				if says := strings.Contains(text, "in this pool") && strings.Contains(text, "scagent invite"); says != isLonely {
					t.Errorf("n%d: %s says %q", i, what, text)
				}
			}
		}

		if n := strings.Count(l.logged(), "n3 [WARN] agent: "); n != 1 {
			t.Errorf("the lonely program has warned %d times, want once:\n%s", n, l.logged())
		}
	})
}

func TestOpenAgentNeitherInvitesNorIsInvited(t *testing.T) {
	onLAN(t, 2, func(t *testing.T, l *lan) {
		l.join(2, l.code(1, 1), "open pool")
		if _, err := l.Agent(2).Invite(api.InviteRequest{Seconds: 60, Uses: 1}); err == nil {
			t.Error("an open agent has made an invitation")
		}
		if _, err := os.Stat(l.secretFile(2)); err == nil {
			t.Error("an open agent has made a secret")
		}
	}, agenttest.Option(func(i int, cfg *agent.Config) { cfg.Open = i == 2 }))
}

func TestFirstKeyedJobOfLoneHostDoesNotWait(t *testing.T) {
	onLAN(t, 1, func(t *testing.T, l *lan) {
		began := time.Now()
		agentlab.Enqueue(t, l.Agent(1), agentlab.Add, agentlab.Pair{}, tasks.JobOptions{Key: "k"})
		if waited := time.Since(began); waited > 100*time.Millisecond {
			t.Errorf("the job has waited %s for keepers", waited)
		}
	}, agenttest.Setup(agentlab.WithAdd))
}

func TestRemovalKeepsSecretUnasked(t *testing.T) {
	onLAN(t, 2, func(t *testing.T, l *lan) {
		l.wantMembers(2, 2)
		l.Kill(2)
		if _, err := clientUntilEnd(t, l.Agent(1)).Remove(t.Context(), api.RemoveRequest{Hosts: []string{"n2"}}); err != nil {
			t.Fatal(err)
		}

		if !secret.IsUnasked(l.secretFile(1)) {
			t.Error("root's tasks would now run as root")
		}
	}, agenttest.Option(secondAgentOf(1, 2)))
}

func TestInviterThatCannotMarkItsSecretUsesNothingUp(t *testing.T) {
	onLAN(t, 2, func(t *testing.T, l *lan) {
		obstacle := l.secretFile(1) + ".lock"
		if err := os.Mkdir(obstacle, 0o700); err != nil {
			t.Fatal(err)
		}

		code := l.code(1, 1)
		l.join(2, code, "can't record")
		if open, _ := clientUntilEnd(t, l.Agent(1)).Invitations(t.Context()); len(open) != 1 || open[0].Used != 0 {
			t.Errorf("the invitations are %+v, want an unused one", open)
		}

		os.Remove(obstacle)
		l.join(2, code, "")
	})
}
