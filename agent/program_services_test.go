//go:build integration

package agent_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
)

func onProgramHost(t *testing.T, test func(t *testing.T, h *programHost)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, newProgramHost(t)) })
}

// secretFile returns the path of a secret, which it makes at the first call.
func (h *programHost) secretFile(name string) string {
	if name == "" {
		return ""
	}

	path := filepath.Join(h.env.Root, name+".secret")
	if _, err := os.Stat(path); err != nil {
		h.must(secret.Chain{{Secret: secret.New()}}.Save(path))
	}
	return path
}

// rotate writes the successor of one secret to the file of another, or of itself.
func (h *programHost) rotate(from, to string) {
	chain, err := secret.Load(h.secretFile(from))
	h.must(err)
	chain, err = chain.Rotate(time.Now(), secret.Grace)
	h.must(err)
	h.must(chain.Save(h.secretFile(to)))
}

func (h *programHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func TestOnlyCopiesOfOneServiceTakeOver(t *testing.T) {
	t.Parallel()
	ofRelease8 := func(h *programHost) { h.makeOld(h.stateDirs()[0], 8) }

	for name, c := range map[string]struct {
		old, next deployment
		between   func(*programHost)
		takesOver bool
		said      string
	}{
		"other secret": {
			old: deployment{secret: "a"}, next: deployment{secret: "b"},
			said: "a service with another secret",
		},
		"other name, and only one secret": {
			old: deployment{name: "staging"}, next: deployment{name: "production", secret: "b"},
			said: "Config.StateDir",
		},
		"other name and function": {
			old: deployment{name: "web"}, next: deployment{name: "billing", function: "bill"},
		},
		"other name": {
			old: deployment{name: "blue", secret: "a"}, next: deployment{name: "green", secret: "a"},
			takesOver: true, said: "green is taking over the jobs of blue",
		},
		"added secret": {
			next:      deployment{secret: "a"},
			takesOver: true,
		},
		"rotated secret in another file": {
			old: deployment{secret: "a"}, next: deployment{secret: "b"},
			between:   func(h *programHost) { h.rotate("a", "b") },
			takesOver: true,
		},
		"replaced secret": {
			old: deployment{secret: "a"}, next: deployment{secret: "a"},
			between:   func(h *programHost) { os.Remove(h.secretFile("a")) },
			takesOver: true,
		},
		"renamed executable": {
			next: deployment{program: "store", function: "shop.remind"},
			said: "set Config.Program to shop",
		},
		"release 8 under its name": {
			old: deployment{name: "web", secret: "a"}, next: deployment{name: "web", secret: "a"},
			between:   ofRelease8,
			takesOver: true,
		},
		"release 8 under another name": {
			old: deployment{name: "staging", secret: "a"}, next: deployment{name: "production", secret: "b"},
			between: ofRelease8,
			said:    "with no record of its secret",
		},
		"release 8 under another name, in an open pool": {
			old: deployment{name: "blue"}, next: deployment{name: "green"},
			between:   ofRelease8,
			takesOver: true, said: "Config.Program",
		},
		"keeper of release 7": {
			between: func(h *programHost) {
				h.makeLegacy()
				h.must(os.MkdirAll(filepath.Join(h.stateDirs()[0], "pool", "blobs"), 0o700))
			},
			said: "belongs to a keeper",
		},
	} {
		t.Run(name, func(t *testing.T) {
			onProgramHost(t, func(t *testing.T, h *programHost) {
				old := h.deploy(c.old)
				old.enqueue(t, "ann", "", time.Hour)
				old.stop(t)
				if c.between != nil {
					c.between(h)
				}

				jobs, err := h.deploy(c.next).Jobs().List(t.Context(), agent.JobFilter{})
				if hasJob := len(jobs) == 1; hasJob != c.takesOver || err != nil {
					t.Errorf("the next agent has %d jobs, %v; want a takeover: %v", len(jobs), err, c.takesOver)
				}
				if !h.logged(c.said) {
					t.Errorf("the log lacks %q", c.said)
				}
			})
		})
	}
}

func TestServiceWithSecretLeavesLaterOpenOneAlone(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		h.deploy(deployment{secret: "a"}).stop(t)
		time.Sleep(time.Second)

		open := h.deploy(deployment{})
		open.enqueue(t, "ann", "", 10*time.Second)
		open.stop(t)

		h.deploy(deployment{secret: "a"})
		time.Sleep(20 * time.Second)
		if runs := h.runsOf("shop", "ann"); len(runs) > 0 {
			t.Error("the service with a secret has run the job of the open one")
		}
	})
}

func TestKeysThatRelease8HasStoredWithAnotherServiceStay(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		mail := deployment{name: "mail", secret: "a"}
		bill := deployment{name: "bill", secret: "a"}

		// With one function they share their keys, as all services did in release 8.
		first, second := h.deploy(mail), h.deploy(bill)
		job := second.enqueue(t, "ann", "bill/1", time.Hour)
		second.stop(t)
		first.stop(t)
		for _, dir := range h.stateDirs() {
			h.makeOld(dir, 8)
		}

		mail.function = "mail"
		second = h.deploy(bill)
		for _, change := range []func(){func() {}, func() { h.deploy(mail) }} {
			change()
			if again := second.enqueue(t, "ann", "bill/1", time.Hour); again.ID != job.ID {
				t.Errorf("the key has made the job %s beside %s", again.ID, job.ID)
			}
		}
	})
}

// leaveEndedJob leaves a directory of an older release with the name web-v1, and an ended job with the key order/17.
func (h *programHost) leaveEndedJob(release int) (job tasks.ID, dir string) {
	old := h.deploy(deployment{name: "web-v1", secret: "a"})
	ended := old.enqueue(h.t, "ann", "order/17", 0)
	_, err := ended.Wait(h.t.Context())
	h.must(err)
	old.stop(h.t)

	dir = h.stateDirs()[0]
	h.makeOld(dir, release)
	return ended.ID, dir
}

func TestRemedyForRenamedServiceRestoresKeys(t *testing.T) {
	t.Parallel()
	for _, release := range []int{7, 8} {
		t.Run(fmt.Sprint("release ", release), func(t *testing.T) {
			onProgramHost(t, func(t *testing.T, h *programHost) {
				oldJob, dir := h.leaveEndedJob(release)

				// The user reads the warning only after the new version has stored keys of its own.
				next := h.deploy(deployment{name: "web-v2", secret: "a"})
				newJob := next.enqueue(t, "bob", "order/18", time.Hour).ID
				next.stop(t)

				for _, want := range []string{"jobs of shop.remind are stored in " + dir, `start it once with Config.Name = "web-v1"`} {
					if !h.logged(want) {
						t.Fatalf("the log lacks %q", want)
					}
				}
				h.log.Reset()

				for _, name := range []string{"web-v1", "web-v2", "web-v3"} {
					c := h.deploy(deployment{name: name, secret: "a"})
					for key, want := range map[string]tasks.ID{"order/17": oldJob, "order/18": newJob} {
						if got := c.enqueue(t, "again", key, time.Hour).ID; got != want {
							t.Errorf("%s: Enqueue with the key %s = %s, want %s", name, key, got, want)
						}
					}
					c.stop(t)
				}

				if h.logged("may repeat their work") {
					t.Error("the warning is repeated after the remedy")
				}
			})
		})
	}
}

func TestRemedyForRenamedServiceWithSeveralCopies(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		oldJob, _ := h.leaveEndedJob(8)
		v2 := deployment{name: "web-v2", secret: "a"}

		next := h.deploy(v2)
		newJob := next.enqueue(t, "bob", "order/18", time.Minute)
		next.stop(t)

		marker := filepath.Join(h.stateDirs()[1], "keys.json")
		if want := "first stop them and remove " + marker; !h.logged(want) {
			t.Fatalf("the log lacks %q", want)
		}
		h.must(os.Remove(marker))
		h.deploy(deployment{name: "web-v1", secret: "a"}).stop(t)

		for i, c := range []*programCopy{h.deploy(v2), h.deploy(v2), h.deploy(v2)} {
			if got := c.enqueue(t, "again", "order/17", time.Hour).ID; got != oldJob {
				t.Errorf("copy %d: Enqueue with the old key = %s, want %s", i, got, oldJob)
			}
		}

		time.Sleep(2 * time.Minute)
		if runs := h.runsOf("shop", "bob"); len(runs) != 1 {
			t.Errorf("the job %s from after the upgrade has run as %v, want once", newJob.ID, runs)
		}
	})
}

func TestWarningAboutEndedJobsOfRelease8(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		next  deployment
		warns bool
	}{
		"other name":     {deployment{name: "web-v2", secret: "a"}, true},
		"same name":      {deployment{name: "web-v1", secret: "a"}, false},
		"other function": {deployment{name: "web-v2", secret: "a", function: "bill"}, false},
		"other program":  {deployment{name: "web-v2", secret: "a", program: "mail", function: "shop.remind"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			onProgramHost(t, func(t *testing.T, h *programHost) {
				_, dir := h.leaveEndedJob(8)

				// The warning is due at every start, also once the program has jobs.
				for start := range 2 {
					h.log.Reset()
					next := h.deploy(c.next)
					next.enqueue(t, "bob", "", time.Hour)
					next.stop(t)

					if got := h.logged(dir + ", which"); got != c.warns {
						t.Errorf("start %d has warned: %v, want %v", start, got, c.warns)
					}
				}
			})
		})
	}
}

// This test is not parallel, because it replaces the default logger.
func TestRenamedSubmitterWarnsWithoutLogger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newProgramHost(t)
		_, dir := h.leaveEndedJob(8)

		defer log.SetOutput(log.Writer())
		log.SetOutput(h) // the default logger of slog writes there

		cfg := h.config("shop")
		cfg.Name = "web-v2"
		cfg.SecretFile = h.secretFile("a")
		cfg.Logger = agent.EmbeddedConfig().Logger

		a, err := agent.New(cfg)
		h.must(err)
		h.must(errors.Join(a.Start(t.Context()), a.Close()))

		if want := "jobs of shop.remind are stored in " + dir; !h.logged(want) {
			t.Errorf("the default log lacks %q", want)
		}
	})
}

func TestProgramOfRelease7KeepsItsEndedCommands(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		old := h.start("shop")
		job, err := old.Jobs().Submit(t.Context(), agent.JobSpec{Task: tasks.Task{Shell: "true"}})
		h.must(err)
		_, err = old.Cancel(job.Run, tasks.StopCancel)
		h.must(err)
		old.stop(t)
		h.makeLegacy()

		if _, err := h.start("shop").Jobs().Get(t.Context(), job.Run); err != nil {
			t.Errorf("Get after the upgrade: %v", err)
		}
	})
}

func TestAgentHasItsPlaceBesideProgram(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		shop := h.start("shop")
		host, shopID := shop.Self().Name, shop.Self().ID
		shop.stop(t)

		// The agent keeps the name of the host, even if the program starts first later.
		h.start(home.Command).stop(t)
		shop = h.start("shop")
		plain := h.start(home.Command)

		if got := plain.Self().Name; got != host {
			t.Errorf("the agent is called %s, want %s", got, host)
		}
		if got := shop.Self(); got.Name != host+"-2" || got.ID != shopID {
			t.Errorf("the program is %s with the id %s, want %s-2 and %s", got.Name, got.ID, host, shopID)
		}
	})
}

func TestCommandsChooseAgentBeforeProgram(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		for _, program := range []string{"shop", home.Command} {
			want := h.start(program).Self().ID
			if got, err := h.env.Find(); err != nil || got.ID != want {
				t.Errorf("Find after the start of %s = %+v, %v; want that agent", program, got, err)
			}
		}
	})
}

func TestCopyAcceptsJoinsAtPortOfItsPredecessor(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		const addr = "10.0.0.200"
		network := hostWithHome{h.net.Host(addr), h.env}
		service := deployment{configure: func(c *agent.Config) {
			c.Network = network
			c.Bind = addr
		}}

		old := h.deploy(service)
		next := h.deploy(service)
		old.stop(t)

		other := h.deploy(deployment{program: "mail", configure: func(c *agent.Config) { c.Join = []string{addr} }})
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if err := other.AwaitMembers(ctx, 2); err != nil {
			t.Errorf("a new host has not joined the copy at %s: %v", next.Self().AddrPort, err)
		}

		// A firewall may allow only the default port.
		for _, service.program = range []string{"shop", home.Command} {
			later := h.deploy(service)
			if got := later.Self().AddrPort.Port(); got != 44201 {
				t.Errorf("a later %s has the port %d, want 44201", service.program, got)
			}

			later.stop(t)
			time.Sleep(time.Second)
		}
	})
}

func wantBothNames(t *testing.T, err error, one, other string) {
	t.Helper()
	if !errors.Is(err, tasks.ErrBadOptions) || !strings.Contains(err.Error(), one) || !strings.Contains(err.Error(), other) {
		t.Errorf("the error is %v, want one that names %s and %s", err, one, other)
	}
}

func TestKeyOfAnotherFunctionIsRejected(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		copies := []*programCopy{h.start("shop"), h.start("shop")}
		job := copies[0].enqueue(t, "ann", "order-17", time.Second)

		for _, c := range copies {
			_, err := tasks.NewFunc[int, int]("bill", nil).Enqueue(t.Context(), c.Agent, 17, tasks.JobOptions{Key: "order-17"})
			wantBothNames(t, err, "bill", "shop.remind")

			_, err = job.Wait(t.Context())
			h.must(err)
		}
	})
}

func TestScheduleOfAnotherProgramIsNotReplaced(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old, next  deployment
		isRejected bool
	}{
		"other program and function": {deployment{}, deployment{program: "mail"}, true},
		"same function":              {deployment{}, deployment{program: "mail", function: "shop.remind"}, false},
		"same program":               {deployment{}, deployment{function: "renamed"}, false},
		"stored without a program":   {deployment{program: home.Command}, deployment{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			onProgramHost(t, func(t *testing.T, h *programHost) {
				schedule := func(d deployment, times string) (tasks.ID, error) {
					d.configure = func(c *agent.Config) { c.StateDir = filepath.Join(h.env.Root, "state") }
					p := h.deploy(d)
					defer p.stop(t)
					return agent.Every(t.Context(), p.Agent, "nightly", times, p.remind, "", tasks.JobOptions{})
				}

				first, err := schedule(c.old, "1h")
				h.must(err)

				second, err := schedule(c.next, "2h")
				if c.isRejected {
					wantBothNames(t, err, "shop.remind", "mail.remind")
				} else if err != nil || second == first {
					t.Errorf("Every = %s, %v; want another schedule than %s", second, err, first)
				}
			})
		})
	}
}

func TestWarningAboutKeysOfForgottenJobs(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		old := h.deploy(deployment{name: "web-v1", secret: "a"})
		job := old.enqueue(t, "ann", "order/17", 0)
		_, err := job.Wait(t.Context())
		h.must(err)

		forget := httptest.NewRequest(http.MethodPost, "/v1/tasks/"+job.ID.String()+"/forget", strings.NewReader(`{"force":true}`))
		answer := httptest.NewRecorder()
		old.APIHandler().ServeHTTP(answer, forget)
		if answer.Code != http.StatusOK {
			t.Fatalf("forget = %d %s", answer.Code, answer.Body)
		}
		old.stop(t)

		dir := h.stateDirs()[0]
		h.makeOld(dir, 8)
		h.deploy(deployment{name: "web-v2", secret: "a"}).stop(t)
		if want := "keys of removed jobs are stored in " + dir; !h.logged(want) {
			t.Fatalf("the log lacks %q", want)
		}

		h.deploy(deployment{name: "web-v1", secret: "a"}).stop(t)
		if got := h.deploy(deployment{name: "web-v2", secret: "a"}).enqueue(t, "again", "order/17", 0); !got.Duplicate {
			t.Error("after the remedy, the key of the removed job was accepted again")
		}
	})
}
