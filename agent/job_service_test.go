//go:build integration

package agent_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// atEachOwner calls test with n1, and with a job that waits for an hour: on n1, on another agent, and with the keepers.
func atEachOwner(t *testing.T, test func(t *testing.T, a *agent.Agent, id tasks.ID)) {
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		enqueue := func(host int) tasks.ID {
			task := tasks.Task{Kind: tasks.Function, Name: "nap", Args: agentlab.NapTask(1).Args}
			id, _, err := p.Agent(host).Enqueue(t.Context(), task, tasks.JobOptions{At: time.Now().Add(time.Hour)})
			if err != nil {
				t.Fatal(err)
			}
			return id
		}

		t.Log("this agent")
		test(t, p.Agent(1), enqueue(1))

		t.Log("another agent")
		test(t, p.Agent(1), enqueue(2))

		t.Log("the keepers")
		p.Keep("n3")
		test(t, p.Agent(1), enqueue(1))
	})
}

func TestCancelStopsEnqueuedJobAtEachOwner(t *testing.T) {
	t.Parallel()
	atEachOwner(t, func(t *testing.T, a *agent.Agent, id tasks.ID) {
		if n, err := a.Cancel(id, tasks.StopCancel); n != 1 || err != nil {
			t.Fatalf("Cancel = %d, %v; want 1 stopped task", n, err)
		}
		if r, err := a.Await(t.Context(), id); r.State != tasks.StateCancelled {
			t.Errorf("Await = %s, %v; want a cancelled task", r.State, err)
		}

		if _, err := a.Cancel(tasks.ID{1, 2, 3}, tasks.StopCancel); !errors.Is(err, tasks.ErrUnknown) {
			t.Errorf("Cancel of an unknown id = %v; want ErrUnknown", err)
		}
	})
}

func TestServiceAnswersAlikeForEachOwner(t *testing.T) {
	t.Parallel()
	atEachOwner(t, func(t *testing.T, a *agent.Agent, id tasks.ID) {
		service, ctx, job := a.JobService(), t.Context(), jobs.Job(id)

		if dropped, err := service.Drop(ctx, job); dropped.Stopped != 1 {
			t.Fatalf("Drop = %+v, %v; want 1 task", dropped, err)
		}
		a.Await(ctx, id)

		run, err := service.Results(ctx, job)
		if err != nil || run.Run != id {
			t.Fatalf("Results = %+v, %v; want the run", run, err)
		}
		task := slices.Collect(run.Tasks)[0].ID
		if one, err := service.Results(ctx, jobs.Job(task)); err != nil || one.Task.State != tasks.StateCancelled {
			t.Errorf("Results of the task = %+v, %v; want it cancelled", one, err)
		}

		out, err := service.Output(ctx, job, jobs.OutputOptions{Stderr: true, Follow: true})
		if err != nil || out.Live {
			t.Fatalf("Output = %+v, %v; want stored output", out, err)
		}
		out.Close()

		if _, err := service.Follow(ctx, job, jobs.FollowOptions{Attempt: 9}); err == nil || api.ErrorOf(err).Code != api.CodeUnknownAttempt {
			t.Errorf("Follow of attempt 9 = %v; want that there is none", err)
		}
		if _, err := service.OpenFile(ctx, task, strings.Repeat("0", 64)); !errors.Is(err, blob.ErrNotFound) {
			t.Errorf("OpenFile = %v; want that the task has no such file", err)
		}
		if list, err := service.Checkpoints(ctx, id); len(list) > 0 || err != nil {
			t.Errorf("Checkpoints = %v, %v; want none", list, err)
		}
		if err := service.DropFiles(ctx, jobs.Job(task)); err != nil {
			t.Errorf("DropFiles = %v", err)
		}
	})
}

// Only the submitter can resolve images here, as in a pool whose keepers are older or reach no registry.
func TestSubmitterResolvesImagesOfBatchAndRetryForKeepers(t *testing.T) {
	t.Parallel()
	var resolved atomic.Int32
	resolve := func(ctx context.Context, name string, platforms []string, to api.LayerStore) (*tasks.Image, error) {
		if name == "absent" {
			return nil, errors.New("no such image")
		}

		resolved.Add(1)
		hash, err := to.PutLayer(ctx, strings.NewReader(name), int64(len(name)))
		variant := tasks.ImageVariant{Platform: platforms[0], Layers: []tasks.Content{{Blob: hash}}}
		return &tasks.Image{Name: name, Variants: []tasks.ImageVariant{variant}}, err
	}
	onSubmitter := func(i int, cfg *agent.Config) {
		if i == 1 {
			cfg.ResolveImage = resolve
		}
	}

	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		c := agentlab.ClientOf(t, p.Cluster, 1).ByJob()

		handOver := func(images ...string) (api.Submitted, error) {
			wait := time.Hour.Seconds()
			head := api.BatchRequest{Target: tasks.Where(`name == "later"`), Options: api.OptionsSpec{WaitWorkersSeconds: &wait}}
			return c.HandOver(t.Context(), head, func(send func(any) error) error {
				for _, name := range images {
					task := api.TaskSpec{Kind: tasks.Command, Argv: []string{"true"}, Image: &tasks.Image{Name: name}}
					if err := send(&api.BatchTask{TaskSpec: task}); err != nil {
						return err
					}
					time.Sleep(time.Second) // the keepers get each task by itself
				}
				return nil
			})
		}

		if _, err := handOver("app:0", "absent"); err == nil || api.ErrorOf(err).Code != api.CodeImage {
			t.Fatalf("a batch with an absent image: %v; want the code %s", err, api.CodeImage)
		}
		time.Sleep(time.Second)
		if runs, err := c.Runs(t.Context(), 10); len(runs) > 0 || err != nil {
			t.Errorf("the rejected batch has left %+v, %v", runs, err)
		}

		resolved.Store(0)
		s, err := handOver("app:1", "app:1")
		if err != nil || s.From == "" || resolved.Load() != 1 {
			t.Fatalf("HandOver = %+v, %v after %d pulls; want a job of the keepers after one", s, err, resolved.Load())
		}

		if _, err := p.Agent(1).Cancel(s.Run, tasks.StopCancel); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if preview, err := p.Agent(1).JobService().PreviewRetry(t.Context(), s.Run, true); len(preview.Inputs) != 2 {
			t.Errorf("PreviewRetry = %+v, %v; want both tasks", preview, err)
		}

		if _, err := c.Retry(t.Context(), s.Run, api.RetryRequest{Image: &api.ImageSpec{Name: "app:2"}}); err != nil {
			t.Fatal(err)
		}
		if job, err := c.RunTasks(t.Context(), s.Run); err != nil || job.Tasks[1].Image != "app:2" {
			t.Errorf("the job is %+v, %v; want tasks with the new image", job, err)
		}
	}, onSubmitter)
}

// TestAnswersOfOwners checks the handling of arbitrary answers from owners.
func TestAnswersOfOwners(t *testing.T) {
	id := tasks.ID{1, 2, 3, 4, 5, 6}
	unknown := "HTTP/1.1 404 Not Found\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}"
	good := "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nSet-Cookie: a=b\r\nAccess-Control-Allow-Origin: *\r\nContent-Length: 4\r\n\r\ngood"
	for _, c := range []struct {
		name    string
		answers []string // of the owners; empty: unreachable
		status  int
		body    string // what it contains
		asked   int
		broken  bool
	}{
		{"a good one", []string{good}, 200, "good", 1, false},
		{"the second knows", []string{unknown, good}, 200, "good", 2, false},
		{"the first knows", []string{good, unknown}, 200, "good", 1, false},
		{"the second is reached", []string{"", good}, 200, "good", 2, false},
		{"nobody knows", []string{unknown, unknown}, 404, "{}", 2, false},
		{"nobody is reached", []string{""}, 503, "isn't responding: no way", 1, false},
		{"an older agent", []string{"HTTP/1.1 404 Not Found\r\nContent-Type: text/plain\r\nContent-Length: 3\r\n\r\n404"}, 502, "404 Not Found", 1, false},
		{"elsewhere", []string{"HTTP/1.1 302 Found\r\nLocation: http://10.0.0.1/\r\nContent-Length: 0\r\n\r\n"}, 502, "302", 1, false},
		{"half of it", []string{"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\ngood"}, 200, "good", 1, true},
		{"a head without end", []string{"HTTP/1.1 200 OK\r\nA: " + strings.Repeat("b", 1<<20)}, 503, "isn't responding", 1, false},
		{"no HTTP", []string{"\x00\x1b[2J\r\n"}, 503, "isn't responding", 1, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := agenttest.Loopback(t, 1).Agent(1)
			self := a.Self().ID // owners must be in the pool
			var heads []http.Header
			var bodies []string
			dial := func(string) (net.Conn, error) {
				answer := c.answers[len(heads)]
				if answer == "" {
					heads, bodies = append(heads, nil), append(bodies, "")
					return nil, errors.New("no way")
				}
				near, far := net.Pipe()
				read := make(chan struct{})
				go func() {
					defer far.Close()
					r, err := http.ReadRequest(bufio.NewReader(far))
					if err != nil {
						t.Error(err)
						close(read)
						return
					}
					b, _ := io.ReadAll(r.Body)
					heads, bodies = append(heads, r.Header), append(bodies, r.Method+" "+r.RequestURI+" "+string(b))
					close(read)
					io.WriteString(far, answer)
				}()
				return &pipeEnd{Conn: near, read: read}, nil
			}
			r := httptest.NewRequest("POST", "/v1/tasks/"+id.String()+"/cancel?a=b", strings.NewReader(`{"reason":"kill"}`))
			r.Header.Set("Authorization", "Bearer secret")
			r.Header.Set("Content-Type", "application/json")
			r.Header.Set("Cookie", "c")
			w := httptest.NewRecorder()
			var err error
			broken := func() (broken bool) {
				defer func() {
					if v := recover(); v != nil {
						broken = v == http.ErrAbortHandler
					}
				}()
				owners := slices.Repeat([]string{self}, len(c.answers))
				err = a.AskOwners(w, r, owners, id, dial)
				return false
			}()
			status, body := w.Code, w.Body.String()
			if err != nil {
				e := api.ErrorOf(err)
				status, body = e.Status, e.Message
				if e.Code != api.CodeOwnerAway || w.Body.Len() > 0 {
					t.Errorf("code %s after %q was written", e.Code, w.Body)
				}
			}
			if status != c.status || !strings.Contains(body, c.body) || len(heads) != c.asked || broken != c.broken {
				t.Errorf("status %d %q, %d nodes asked, answer broken off: %t; want %d %q, %d, %t", status, body, len(heads), broken, c.status, c.body, c.asked, c.broken)
			}
			for i, h := range heads {
				want := fmt.Sprintf("POST /scagent/v1/tasks/%s/cancel?a=b {\"reason\":\"kill\"}", id)
				if h != nil && (h.Get("Authorization")+h.Get("Cookie") != "" || h.Get("Scagent-Node") != self || bodies[i] != want) {
					t.Errorf("an owner is asked %q with %v", bodies[i], h)
				}
			}
			for _, name := range []string{"Set-Cookie", "Access-Control-Allow-Origin"} {
				if v := w.Header().Get(name); v != "" {
					t.Errorf("the client is sent %s: %s of the owner", name, v)
				}
			}
		})
	}
}

// pipeEnd is an end of a pipe whose reads wait until the other end has read the request.
type pipeEnd struct {
	net.Conn
	read chan struct{}
}

func (p *pipeEnd) Read(b []byte) (int, error) {
	<-p.read
	return p.Conn.Read(b)
}
