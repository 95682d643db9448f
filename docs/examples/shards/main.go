// Shards spreads keys over the workers of a pool. Each line of standard input is a key, and the worker that owns the
// key counts it.
//
//	shards -name w1            # on each host; type a key on any
//	shards -name m -client     # owns no keys
//
// Each node watches the members and computes the owners for itself, by rendezvous hashing. When a worker joins or
// goes, only the keys of that worker move.
package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// shards assigns keys to the present workers.
type shards struct {
	mu      sync.Mutex
	workers map[string]membership.Member // by id
}

// follow keeps the workers current until ctx or the agent ends.
func (s *shards) follow(ctx context.Context, a *agent.Agent) {
	for c := range a.WatchMembers(ctx) {
		// Trackers, masters and the keepers' member pool are members too, but run no tasks.
		if !c.Member.Has(membership.RoleWorker) {
			continue
		}

		s.update(c.Member)
		if c.Kind != membership.MemberChanged {
			fmt.Printf("* %s %s\n", c.Member.Name, c.Kind)
		}
	}
}

func (s *shards) update(m membership.Member) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if m.Status.Present() {
		s.workers[m.ID] = m
	} else {
		delete(s.workers, m.ID)
	}
}

// owner returns the worker whose id has the highest hash together with the key. ok is false without workers.
func (s *shards) owner(key string) (owner membership.Member, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	var highest []byte
	for id, m := range s.workers {
		hash := sha256.Sum256([]byte(id + key))
		if bytes.Compare(hash[:], highest) > 0 {
			highest = hash[:]
			owner = m
		}
	}
	return owner, highest != nil
}

// counts has the keys that this worker has counted.
var (
	countsMu sync.Mutex
	counts   = make(map[string]int)
)

var count = tasks.NewFunc("count", func(_ context.Context, key string) (int, error) {
	countsMu.Lock()
	defer countsMu.Unlock()

	counts[key]++
	return counts[key], nil
})

func main() {
	log.SetFlags(0)
	cfg := agent.EmbeddedConfig()
	cfg.Temporary = true

	flag.StringVar(&cfg.Name, "name", "", "`NAME` of this node (default: the host's)")
	flag.StringVar(&cfg.Cluster, "cluster", "shards", "`NAME` of the pool")
	flag.StringVar(&cfg.Bind, "bind", "", "`ADDR[:PORT]` to listen at (default: all)")
	join := flag.String("join", "", "`ADDR` of another node, for networks without multicast")
	client := flag.Bool("client", false, "own no keys")
	flag.Parse()

	if *join != "" {
		cfg.Join = []string{*join}
	}
	if *client {
		cfg.Roles = []membership.Role{membership.RoleMaster}
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Handle(count); err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(context.Background())
	fmt.Printf("%s is at %s\n", a.Self().Name, a.Self().AddrPort)

	s := &shards{workers: make(map[string]membership.Member)}
	go countLines(ctx, a, s)
	s.follow(ctx, a)
}

// countLines counts each line of standard input at its owner.
func countLines(ctx context.Context, a *agent.Agent, s *shards) {
	in := bufio.NewScanner(os.Stdin)
	for in.Scan() {
		key := in.Text()
		owner, ok := s.owner(key)
		if !ok {
			log.Printf("%s: the pool has no worker", key)
			continue
		}

		call, cancel := context.WithTimeout(ctx, 10*time.Second)
		n, err := count.Call(call, a, tasks.On(owner.ID), key)
		cancel()
		if err != nil {
			log.Printf("%s: %v", key, err)
			continue
		}
		fmt.Printf("%s: %d on %s\n", key, n, owner.Name)
	}
}
