//go:build integration

package scenarios

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/function"
)

// talker is a function that writes "one" and, when the test allows it, the rest.
type talker struct {
	let  chan struct{}
	rest []byte
}

func newTalker(rest string) *talker { return &talker{make(chan struct{}), []byte(rest)} }

func (*talker) FuncName() string { return "talk" }

func (k *talker) Handler() function.Handler {
	return func(ctx context.Context, _ []byte, _ tasks.Encoding) ([]byte, error) {
		a := function.AttemptOf(ctx)
		io.WriteString(a.Stdout, "one\n")
		io.WriteString(a.Stderr, "err\n")
		select {
		case <-k.let:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		_, err := a.Stdout.Write(k.rest)
		return []byte("7"), err
	}
}

// talking returns a cluster of three nodes. The first one has submitted a task that writes
// output on the third.
func talking(t *testing.T, k *talker, opts ...any) (c *agenttest.Cluster, run, task tasks.ID) {
	t.Helper()
	opts = append(opts, func(_ int, cfg *agent.Config) { cfg.Program = "" }) // replicas would list each other's jobs
	c = agenttest.New(t, 3, append(opts, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(k) }))...)
	c.WaitMembers(t)
	r, err := c.Agent(1).Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "talk"}, tasks.On("n3")))
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second) // bubble time: the task has started and written its first output
	return c, r.ID(), r.Tasks()[0].ID
}

// hasCode checks that an error is an API error with this status, code and words.
func hasCode(t *testing.T, err error, status int, code string, words ...string) {
	t.Helper()
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Code != code || e.Status != status {
		t.Errorf("error is %v, want %d %s", err, status, code)
		return
	}
	for _, w := range words {
		if !strings.Contains(e.Message, w) {
			t.Errorf("message is %q, want it to say %q", e.Message, w)
		}
	}
}

func TestAnyAgentFindsTaskByID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newTalker("two\n")
		c, run, id := talking(t, k)
		cl := agentlab.ClientOf(t, c, 2)
		if st, err := cl.Task(t.Context(), id); err != nil || st.State != tasks.StateRunning || st.Worker != "n3" || st.Attempt != 1 {
			t.Errorf("Task = %+v, %v; want it running on n3", st, err)
		}
		if st, err := cl.RunTasks(t.Context(), run); err != nil || st.Run != run || len(st.Tasks) != 1 || st.Tasks[0].ID != id {
			t.Errorf("RunTasks = %+v, %v", st, err)
		}
		if list, err := cl.Tasks(t.Context(), client.Filter{}); err != nil || len(list) != 0 {
			t.Errorf("n2 lists %v, %v; want none, as it has submitted no tasks", list, err)
		}
		stream, err := cl.PeekRun(t.Context(), run)
		if out, result := agentlab.ReadStream(t, stream, err); out != "stdout:one\nstderr:err\n" || result != nil {
			t.Errorf("the events so far have the output %q and the result %v, want both lines and no result", out, result)
		}
		waits := make(chan *api.TaskStatus)
		go func() {
			stream, err := cl.AwaitRun(t.Context(), id)
			out, result := agentlab.ReadStream(t, stream, err)
			if out != "" {
				t.Errorf("the stream without output has %q", out)
			}
			waits <- result
		}()
		follows := make(chan string)
		go func() {
			stream, err := cl.FollowRun(t.Context(), id)
			out, result := agentlab.ReadStream(t, stream, err)
			if result == nil || result.State != tasks.StateDone || string(result.Result) != "7" {
				t.Errorf("it ended as %+v", result)
			}
			follows <- out
		}()
		raw, err := cl.Output(t.Context(), id, "stdout", true)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute) // longer than the time limit of a request
		synctest.Wait()
		close(k.let)
		if b, err := io.ReadAll(raw); err != nil || string(b) != "one\ntwo\n" {
			t.Errorf("output = %q, %v", b, err)
		}
		raw.Close()
		if out := <-follows; out != "stdout:one\nstderr:err\nstdout:two\n" {
			t.Errorf("the follower gets %q", out)
		}
		if st := <-waits; st == nil || st.State != tasks.StateDone {
			t.Errorf("the waiting client gets %+v", st)
		}
		if st, err := cl.Task(t.Context(), id); err != nil || st.State != tasks.StateDone || st.Stdout == nil || *st.Stdout != "one\ntwo\n" {
			t.Errorf("Task = %+v, %v; want it done", st, err)
		}
	})
}

func TestAnyAgentCancelsTaskByID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, run, id := talking(t, newTalker(""))
		cl := agentlab.ClientOf(t, c, 3)
		if n, err := cl.Cancel(t.Context(), run, tasks.StopCancel); n != 1 || err != nil {
			t.Fatalf("Cancel = %d, %v", n, err)
		}
		stream, err := cl.AwaitRun(t.Context(), id)
		if _, st := agentlab.ReadStream(t, stream, err); st == nil || st.State != tasks.StateCancelled {
			t.Errorf("it ended as %+v", st)
		}
		if n, err := cl.Cancel(t.Context(), run, tasks.StopKill); n != 0 || err != nil {
			t.Errorf("Cancel of an ended run = %d, %v; want 0", n, err)
		}
	})
}

func TestUnknownTaskIDs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, id := talking(t, newTalker(""))
		cl := agentlab.ClientOf(t, c, 2)
		other := id
		other[15] ^= 0x40
		nobody := id
		nobody[0] ^= 1
		for _, ask := range []func(tasks.ID) error{
			func(id tasks.ID) error { _, err := cl.Task(t.Context(), id); return err },
			func(id tasks.ID) error { _, err := cl.FollowRun(t.Context(), id); return err },
			func(id tasks.ID) error { _, err := cl.Output(t.Context(), id, "stdout", true); return err },
			func(id tasks.ID) error { _, err := cl.Cancel(t.Context(), id, tasks.StopCancel); return err },
		} {
			hasCode(t, ask(other), 404, api.CodeUnknownTask, other.String(), id.Owner())
			hasCode(t, ask(nobody), 404, api.CodeOwnerAway, nobody.String(), nobody.Owner(), "not in the pool right now", "when it is back")
		}
		w := httptest.NewRecorder()
		c.Agent(2).APIHandler().ServeHTTP(w, httptest.NewRequest("GET", "/v1/tasks/x", nil))
		if w.Code != 400 || !strings.Contains(w.Body.String(), api.CodeBadID) {
			t.Errorf("an invalid id gets %d %s", w.Code, w.Body)
		}
		w = httptest.NewRecorder()
		c.Agent(2).APIHandler().ServeHTTP(w, httptest.NewRequest("GET", "/v1/tasks/"+id.String()+"/output?stream=stdin", nil))
		if w.Code != 400 || !strings.Contains(w.Body.String(), "expected stdout or stderr") {
			t.Errorf("a request that the owner rejects gets %d %s", w.Code, w.Body)
		}

		before := c.Agent(1).Self().ID
		c.Kill(1)
		if !strings.HasPrefix(before, id.Owner()) {
			t.Fatalf("the owner of %s is %s", id, before)
		}
		time.Sleep(time.Minute) // until the node counts as failed
		_, err := cl.Task(t.Context(), id)
		hasCode(t, err, 503, api.CodeOwnerAway, "task "+id.String(), "submitted on n1", "not in the pool right now; note: its tasks continue when it is back")
	})
}

// If the network between a follower and the owner of its task fails, neither the follower nor the
// task waits for the other.
func TestFollowedNodeDies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newTalker(strings.Repeat("x", 8<<20))
		c, _, id := talking(t, k, agentlab.Open) // with a secret, n2 would go on to look for a relay
		stream, err := agentlab.ClientOf(t, c, 2).FollowRun(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Close()
		time.Sleep(time.Second)
		c.Cut(2, 1)
		c.Cut(2, 3)
		late := make(chan error)
		go func() {
			_, err := agentlab.ClientOf(t, c, 2).Task(t.Context(), id)
			late <- err
		}()
		close(k.let)
		if st, err := c.Agent(1).Task(id); err != nil || st.State != tasks.StateRunning {
			t.Fatalf("right after the cut: %+v, %v", st.State, err)
		}
		for err == nil {
			_, err = stream.Next()
		}
		if !strings.Contains(err.Error(), "closed the connection") {
			t.Errorf("the follower gets %v, want a closed connection", err)
		}
		hasCode(t, <-late, 503, api.CodeOwnerAway, "which isn't responding: no connection within 5s")
		time.Sleep(time.Minute)
		if st, err := c.Agent(1).Task(id); err != nil || st.State != tasks.StateDone {
			t.Errorf("a minute after the cut: %+v, %v; want done", st.State, err)
		}
	})
}

func TestTaskWaitsForRemoteFollower(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newTalker(strings.Repeat("x", 64<<20))
		c, _, id := talking(t, k)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		stream, err := agentlab.ClientOf(t, c, 2).FollowRun(ctx, id)
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Close()
		close(k.let)
		time.Sleep(5 * time.Minute)
		if st, err := c.Agent(1).Task(id); err != nil || st.State != tasks.StateRunning {
			t.Fatalf("after five minutes without a reader the task is %v, %v; want running", st.State, err)
		}
		cancel()
		time.Sleep(5 * time.Second)
		if st, err := c.Agent(1).Task(id); err != nil || st.State != tasks.StateDone || st.StdoutCut == 0 {
			t.Errorf("without followers the task is %v, %v; want done", st.State, err)
		}
		stream, err = agentlab.ClientOf(t, c, 3).PeekRun(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Close()
		for kept, cut := int64(0), int64(0); cut == 0 || kept+cut < 64<<20+4; {
			e, err := stream.Next()
			if err != nil {
				t.Fatalf("the stream ended after %d bytes of standard output, and %d cut: %v", kept, cut, err)
			}
			if e.Stream == "stdout" {
				kept, cut = kept+int64(len(e.DataBase64)), cut+e.CutBytes
			}
		}
	})
}

// An agent does not forward a request from another agent, and rejects requests from nodes
// that may not submit.
func TestOwnedRoutesRejectBadRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, id := talking(t, newTalker(""), agentlab.Open)
		dial := c.Dialer(2, 3)
		for _, r := range []struct{ head, want string }{
			{"GET /scagent/v1/tasks/" + id.String() + " HTTP/1.1\r\nHost: x\r\n", "404"},
			{"GET /scagent/v1/info HTTP/1.1\r\nHost: x\r\n", "404"},
			{"GET /scagent/v1/tasks HTTP/1.1\r\nHost: x\r\n", "307"}, // redirects to a missing path
			{"POST /scagent/v1/tasks/ HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n", "404"},
			{"GET /scagent/v1/runs/" + id.String() + "/events HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n", "400"},
			{"GET /scagent/v1/runs/" + id.String() + "/events HTTP/1.1\r\nHost: x\r\nOrigin: http://a\r\n", "403"},
			{"POST /scagent/v1/tasks/" + id.String() + "/cancel HTTP/1.1\r\nHost: x\r\nContent-Length: 300000\r\n", "413"},
		} {
			conn, err := dial(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			go io.WriteString(conn, r.head+"Connection: close\r\n\r\n"+strings.Repeat(" ", 300_000))
			line, err := bufio.NewReader(conn).ReadString('\n')
			if err != nil || !strings.HasPrefix(line, "HTTP/1.1 "+r.want) {
				t.Errorf("%q: answer %q, %v; want %s", r.head, line, err, r.want)
			}
			conn.Close()
		}
	})
}

func TestSecuredPoolChecksForwardedRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		option, _ := agentlab.SecretFiles(t, secret.New(), 3)
		k := newTalker("two\n")
		c, run, id := talking(t, k, option)
		if st, err := agentlab.ClientOf(t, c, 2).Task(t.Context(), id); err != nil || st.State != tasks.StateRunning {
			t.Errorf("Task = %+v, %v; want it running", st, err)
		}
		worker := agentlab.ClientOf(t, c, 3)
		_, err := worker.Task(t.Context(), id)
		hasCode(t, err, 403, "worker_token")
		_, err = worker.Cancel(t.Context(), run, tasks.StopKill)
		hasCode(t, err, 403, "worker_token")
		stream, err := agentlab.ClientOf(t, c, 2).FollowRun(t.Context(), run)
		time.Sleep(time.Second)
		close(k.let)
		if out, st := agentlab.ReadStream(t, stream, err); out != "stdout:one\nstderr:err\nstdout:two\n" || st == nil || st.State != tasks.StateDone {
			t.Errorf("the follower gets %q, %+v", out, st)
		}
	})
}

func TestOwnersOf(t *testing.T) {
	t.Parallel()
	id := tasks.ID{1, 2, 3, 4, 5, 6}
	at := func(name string, status membership.Status, self bool) membership.Member {
		return membership.Member{ID: id.Owner() + name, Status: status, Self: self}
	}
	others := membership.Member{ID: strings.Repeat("z", 26), Status: membership.Alive}
	for _, c := range []struct {
		name    string
		members []membership.Member
		want    []string
		known   bool
	}{
		{"nobody", []membership.Member{others}, nil, false},
		{"one", []membership.Member{others, at("a", membership.Alive, false)}, []string{"a"}, false},
		{"this node", []membership.Member{at("a", membership.Alive, true)}, nil, false},
		{"suspected", []membership.Member{at("a", membership.Suspect, false)}, []string{"a"}, false},
		{"failed", []membership.Member{at("a", membership.Failed, false)}, nil, true},
		{"left", []membership.Member{at("a", membership.Left, false)}, nil, true},
		{"alike", []membership.Member{at("a", membership.Alive, true), at("b", membership.Alive, false), at("c", membership.Failed, false), at("d", membership.Alive, false)}, []string{"b", "d"}, true},
	} {
		got, known := jobs.OwnersOf(c.members, id)
		for i := range got {
			got[i] = strings.TrimPrefix(got[i], id.Owner())
		}
		if !slices.Equal(got, c.want) || known != c.known {
			t.Errorf("%s: %v, %t; want %v, %t", c.name, got, known, c.want, c.known)
		}
	}
}

// A client stops waiting when the owner of the task closes, or the agent that forwards the request.
func TestCloseEndsRemoteFollowers(t *testing.T) {
	t.Parallel()
	for _, closing := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			c, _, id := talking(t, newTalker(""))
			stream, err := agentlab.ClientOf(t, c, 2).FollowRun(t.Context(), id)
			if err != nil {
				t.Fatal(err)
			}
			defer stream.Close()
			told := make(chan error)
			go func() {
				var err error
				for err == nil {
					_, err = stream.Next()
				}
				told <- err
			}()
			synctest.Wait()
			began := time.Now()
			if err := c.Agent(closing).Close(); err != nil {
				t.Errorf("Close of n%d = %v", closing, err)
			}
			if err, took := <-told, time.Since(began); !strings.Contains(err.Error(), "closed the connection") || took > 5*time.Second {
				t.Errorf("n%d closed: the follower gets %v after %v, want a closed connection", closing, err, took)
			}
		})
	}
}
