//go:build integration

package scenarios

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/image"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/test/harness/registrytest"
)

// ownPlatform is the platform of the images for this host.
const ownPlatform = "linux/" + runtime.GOARCH

// imageUser types commands in a pool without workers, whose jobs therefore wait.
type imageUser struct {
	t        *testing.T
	pool     *agenttest.Cluster
	at       int  // the agent that gets the commands
	terminal bool // standard error is one
	stderr   string
}

func newImageUser(t *testing.T, agents int, options ...any) *imageUser {
	onlyMaster := func(_ int, cfg *agent.Config) {
		cfg.Roles = []membership.Role{membership.RoleMaster}
		cfg.Logger = log.New(io.Discard, "", 0)
	}

	u := &imageUser{t: t, at: 1, pool: agenttest.New(t, agents, append(options, agenttest.KeepState(t), onlyMaster)...)}
	u.pool.WaitMembers(t)
	return u
}

func (u *imageUser) agent() *agent.Agent { return u.pool.Agent(u.at) }

// run runs a command line, checks whether it succeeds, and returns its standard output.
func (u *imageUser) run(succeeds bool, line string) string {
	u.t.Helper()
	var stdout, stderr bytes.Buffer
	env := &command.Env{
		Stdin:       strings.NewReader(""),
		Stdout:      &stdout,
		Stderr:      &stderr,
		ErrTerminal: u.terminal,
		Getenv:      func(string) string { return "" },
		Signals:     func(bool) (<-chan os.Signal, func()) { return nil, func() {} },
		FindAgent:   func(string) (*client.Client, error) { return client.ForHandler(u.agent().APIHandler()), nil },
	}

	status := command.Run(env, strings.Fields(line))
	u.stderr = stderr.String()
	if succeeds != (status == 0) {
		u.t.Fatalf("scagent %s = %d, %q", line, status, u.stderr)
	}
	return strings.TrimSpace(stdout.String())
}

func (u *imageUser) wantSaid(want string) {
	u.t.Helper()
	if !strings.Contains(u.stderr, want) {
		u.t.Errorf("standard error is %q; want %q in it", u.stderr, want)
	}
}

// wantDigest cancels a job, and checks the digest of its image.
func (u *imageUser) wantDigest(job, want string) {
	u.t.Helper()
	u.run(true, "cancel "+job)
	id, err := tasks.ParseID(job)
	if err != nil {
		u.t.Fatal(err)
	}

	runID := id
	if task, err := u.agent().Task(id); err == nil { // a job with one task has that task's ID
		runID = task.Run
	}
	run, err := u.agent().Run(runID)
	if err != nil {
		u.t.Fatal(err)
	}

	s, err := run.Repeat(id, nil)
	if err != nil { // a batch stores each task separately
		for res := range run.Each() {
			s.Task, _, _ = run.StoredTask(res.ID)
		}
	}
	if got := s.Task.Image; got == nil || got.Digest != want || got.For(ownPlatform).Env[0] != "FOR="+ownPlatform {
		u.t.Errorf("the image of %s is %+v (%v); want the digest %s", job, got, err, want)
	}
}

// post sends a request to the HTTP API, and returns the answer.
func (u *imageUser) post(path, body string) string {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Scagent-Unmatched", "1")
	w := httptest.NewRecorder()
	u.agent().APIHandler().ServeHTTP(w, r)
	return fmt.Sprint(w.Code, " ", w.Body)
}

func TestLaterSubmissionAsksForNoLayer(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		digest := r.Push(registrytest.NewImage(ownPlatform, ""), registrytest.NewImage("linux/other", ""))
		u := newImageUser(t, 1)

		u.run(false, "submit -dry-run -wait-workers 0 -image "+registrytest.Reference+" true")
		u.wantSaid("worker")
		r.WantAsked(0, registrytest.BaseLayer, ownPlatform)

		u.terminal = true
		u.wantDigest(u.run(true, "submit -detach -image "+registrytest.Reference+" true"), digest)

		time.Sleep(3 * blob.Grace)
		u.pool.Kill(1)
		u.pool.Restart(t, 1)
		time.Sleep(3 * blob.Grace)

		u.wantDigest(u.run(true, "map -detach -image "+registrytest.Reference+" echo ::: a b"), digest)
		r.WantAsked(1, registrytest.BaseLayer, ownPlatform)
		r.WantAsked(0, "linux/other")
	})
}

func TestTerminalShowsTheProgressOfAPull(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		r.Push(registrytest.NewImage(ownPlatform, ""))
		u := newImageUser(t, 1)

		u.terminal = true
		u.run(true, "submit -detach -image "+registrytest.Reference+" true")
		u.wantSaid("\rscagent: fetching the image: 0 of 2 layers, 0 B of 10 kB\x1b[K\r\x1b[K")
	})
}

func TestJobKeepsItsDigestUnlessRetryNamesAnImage(t *testing.T) {
	for _, line := range []string{"submit -detach -image %s true", "submit -every 1h -image %s true", "map -detach -image %s echo ::: a"} {
		registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
			first := r.Push(registrytest.NewImage(ownPlatform, "1"))
			u := newImageUser(t, 1)
			job := u.run(true, fmt.Sprintf(line, registrytest.Reference))

			second := r.Push(registrytest.NewImage(ownPlatform, "2"))
			u.run(true, "cancel "+job)
			u.wantDigest(u.run(true, "retry "+job), first)
			u.wantDigest(u.run(true, "retry -image "+registrytest.Reference+" "+job), second)

			u.run(false, "retry -need gpu=1 "+job)
			u.wantSaid("can't use a GPU")
		})
	}
}

func TestFlagsThatExcludeAnImageAreRefusedBeforeThePull(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		u := newImageUser(t, 1)
		for line, want := range map[string]string{
			"submit -image %s -dir /srv true":       "-image can't be used with -dir",
			"map -image %s -dir /srv/{} true ::: a": "-image can't be used with -dir",
			"submit -image %s -js x=>x":             "-image can't be used with -js",
			"map -image %s -func f ::: 1":           "-image can't be used with -func",
			"submit -image %s -need gpu=1 true":     "-image can't be used with -need gpu",
			"submit -image %s.tar true":             "no such file",
		} {
			u.run(false, fmt.Sprintf(line, registrytest.Reference))
			u.wantSaid(want)
		}

		if len(r.Asked) > 0 {
			t.Errorf("the registry was asked for %v", r.Asked)
		}
	})
}

func TestAgentResolvesAReferenceOnlyWithAResolver(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		r.Push(registrytest.NewImage(ownPlatform, ""))
		u := newImageUser(t, 2, func(i int, cfg *agent.Config) {
			if i == 1 {
				cfg.ResolveImage = image.Resolve
			}
		})

		check := func(query, image, want string) {
			t.Helper()
			got := u.post("/v1/tasks"+query, `{"task":{"kind":"command","argv":["true"],"image":`+image+`},"options":{"wait_workers_seconds":1}}`)
			if !strings.Contains(got, want) {
				t.Errorf("the answer for the image %s is %s; want %q in it", image, got, want)
			}
		}

		check("?dry_run=1", registrytest.JSON(registrytest.Reference), `"workers"`)
		r.WantAsked(0, registrytest.BaseLayer, ownPlatform)
		check("", registrytest.JSON(registrytest.Reference), `"run"`)
		r.WantAsked(1, registrytest.BaseLayer, ownPlatform)

		check("", `"/srv/app.tar"`, "is a path")
		check("", `"registry.test/app:2"`, `"bad_image"`)
		check("", `7`, "expected a registry reference, or an object")
		check("", `{"name":"app"}`, "no variants")
		check("", `{"name":"app","varients":[]}`, "unknown field")

		object := `{"name":"app","variants":[{"platform":"linux/amd64","layers":[{"blob":"` + registrytest.Hash(registrytest.BaseLayer) + `"}]}]}`
		check("", object, `"run"`)

		u.at = 2
		check("", object, "task.image.variants[0].layers[0].blob")
		check("", registrytest.JSON(registrytest.Reference), "this agent can't pull the image")
	})
}

func TestLayersComeFromTheKeepersInPlaceOfTheRegistry(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		r.Push(registrytest.NewImage(ownPlatform, ""))
		file := filepath.Join(t.TempDir(), "secret")
		if err := (secret.Chain{{Secret: secret.New()}}).Save(file); err != nil {
			t.Fatal(err)
		}

		u := newImageUser(t, 3, func(_ int, cfg *agent.Config) { cfg.SecretFile = file })
		if err := u.agent().Keep(t.Context(), api.KeepRequest{Hosts: []string{"n3"}}); err != nil {
			t.Fatal(err)
		}
		u.awaitKeepers()
		job := u.run(true, "submit -detach -image "+registrytest.Reference+" true")

		u.pool.Kill(1)
		u.at = 2
		u.awaitKeepers()
		u.run(true, "map -detach -image "+registrytest.Reference+" echo ::: a b")
		r.WantAsked(1, registrytest.BaseLayer, ownPlatform)

		r.Push(registrytest.NewImage(ownPlatform, "2"))
		u.run(true, "cancel "+job)
		u.run(true, "retry -image "+registrytest.Reference+" "+job)
		r.WantAsked(1, registrytest.BaseLayer, ownPlatform+"2")
	})
}

// awaitKeepers waits until the agent knows the member that the keepers run.
func (u *imageUser) awaitKeepers() {
	for range 600 {
		pool, kept := keepersMember(u.agent().Members())
		if kept && pool.Status == membership.Alive {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	u.t.Fatal("the keepers do not run")
}

func TestJobWithoutAWorkerWaitsWithThePlatformOfItsImage(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		u := newImageUser(t, 1)
		line := `submit -detach -at +1h -where name=="pi" -image ` + registrytest.Reference + " true"

		r.Push(registrytest.NewImage("linux/other", ""))
		u.run(true, line)
		r.WantAsked(1, "linux/other")

		r.Push(registrytest.NewImage("windows/other", ""))
		u.run(false, line)
		u.wantSaid("it was built for windows/other")
	})
}

func TestStatusShowsImageAndSetup(t *testing.T) {
	for _, line := range []string{"submit -detach -setup make -image %s true", "map -detach -setup make -image %s echo ::: a b"} {
		registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
			digest := r.Push(registrytest.NewImage(ownPlatform, ""))
			u := newImageUser(t, 1)
			job := u.run(true, fmt.Sprintf(line, registrytest.Reference))

			check := func(when string) {
				t.Helper()
				for command, want := range map[string]string{
					"status ":       fmt.Sprintf("Image:%sDigest:%sSetup:make", registrytest.Reference, digest),
					"status -json ": fmt.Sprintf(`"image":%q,"image_digest":%q,"setup":"make"`, registrytest.Reference, digest),
				} {
					if got := u.run(true, command+job); !strings.Contains(strings.Join(strings.Fields(got), ""), want) {
						t.Errorf("%s, %s prints %s; want %s in it", when, command, got, want)
					}
				}
			}
			check("while it waits")

			u.run(true, "cancel "+job)
			check("after its end")

			time.Sleep(time.Minute)
			u.pool.Kill(1)
			u.pool.Restart(t, 1)
			check("after a restart")
		})
	}
}
