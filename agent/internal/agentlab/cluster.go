package agentlab

import (
	"bytes"
	"io"
	"log"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks/policy"
)

// SecretFiles returns an option that gives each agent of a cluster its own secret file, and a
// function that returns the path of agent i's file. The agents listed in workers get the worker
// token of s, and the others get s itself.
func SecretFiles(t *testing.T, s *secret.Secret, workers ...int) (agenttest.Option, func(i int) string) {
	dir := t.TempDir()
	path := func(i int) string { return filepath.Join(dir, "n"+string(rune('0'+i)), "secret") }
	return func(i int, cfg *agent.Config) {
		own := s
		for _, w := range workers {
			if w == i {
				own = s.Token()
			}
		}
		cfg.SecretFile = path(i)
		if _, err := secret.Load(path(i)); err == nil {
			return
		}
		if err := (secret.Chain{{Secret: own}}).Save(path(i)); err != nil {
			t.Fatal(err)
		}
	}, path
}

// Open is an option for a cluster without a secret.
func Open(_ int, cfg *agent.Config) { cfg.Open = true }

// ClientOf returns a client of the local API of agent i.
func ClientOf(t *testing.T, c *agenttest.Cluster, i int) *client.Client {
	cl := client.ForHandler(c.Agent(i).APIHandler())
	t.Cleanup(cl.Close)
	return cl
}

// ReadStream reads a stream to its end, and returns the output and the result.
func ReadStream(t *testing.T, s *client.Stream, err error) (out string, result *api.TaskStatus) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for {
		e, err := s.Next()
		if err == io.EOF {
			return out, result
		}
		if err != nil {
			t.Fatal(err)
		}
		if e.Type == api.StreamOutput {
			out += e.Stream + ":" + string(e.DataBase64)
		}
		if e.Result != nil {
			result = e.Result
		}
	}
}

// Await polls until a condition holds.
func Await(t *testing.T, what string, so func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !so(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited a minute for %s", what)
		}
	}
}

// logBook is a log that can be read while it is written.
type logBook struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBook) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logBook) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// StoredCluster starts a cluster of one agent that keeps its state in dir, and returns it along
// with its log. If change isn't nil, it can modify the agent's configuration.
func StoredCluster(t *testing.T, dir string, change func(*agent.Config)) (*agenttest.Cluster, *logBook) {
	book := &logBook{}
	c := agenttest.New(t, 1, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(&Gate{Let: make(chan struct{})}) }),
		agenttest.Option(func(_ int, cfg *agent.Config) {
			cfg.StateDir, cfg.Temporary, cfg.Cluster, cfg.Logger = dir, false, "prod", log.New(book, "", 0)
			if change != nil {
				change(cfg)
			}
		}))
	return c, book
}

// WithPolicy gives the second agent a policy.
func WithPolicy(p policy.Policy) agenttest.Option {
	return func(i int, cfg *agent.Config) {
		if i == 2 {
			cfg.Policy = p
		}
	}
}
