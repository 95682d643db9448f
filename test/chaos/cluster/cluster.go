//go:build linux

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/test/chaos/fabric"
	"github.com/scagent/scagent/test/harness/hosts"
	"github.com/scagent/scagent/test/harness/suite"
)

// Config configures a Cluster.
type Config struct {
	Dir    string // see Dir; the caller removes it
	Binary string // the program, see Build
	Nodes  []NodeConfig
	// Args are further arguments of every agent. NAME in them stands for the agent's name.
	Args []string
	// Seed is the seed of the switch.
	Seed uint64
	// Fabric connects the hosts by a switch in user space instead of a bridge. At 50,000 packets/s
	// the switch uses most of a CPU.
	Fabric bool
	// DiskBytes is the size of each node's own disk for the state directory, which can be filled.
	// These disks are in memory and end with the cluster. 0: state directories are on the disk of
	// Dir.
	DiskBytes int64
	// Log receives a line for each event. Calls do not overlap.
	Log func(line string)
}

// NodeConfig configures an agent and its host.
type NodeConfig struct {
	Name string
	Role string   // as for the agent's -role
	Args []string // in addition to Config.Args
}

// Cluster is a set of running agents. It must be closed. Calls of Apply, Heal, Await and Close must
// not overlap.
type Cluster struct {
	cfg      Config
	lab      *hosts.Lab
	launcher *hosts.Launcher
	cgroup   hosts.Cgroup
	fabric   *fabric.Switch // may be nil
	nodes    []*Node
	wg       sync.WaitGroup // one goroutine waits for each process

	// history records the faults, and what was found after the run; constant.
	history *history.Log
	open    map[fault]bool // current faults; only the goroutine that applies faults uses it

	mu     sync.Mutex // guards the fields below
	failed []string   // agents that ended by themselves although nothing was wrong, at most maxFailed
	ended  int        // number of agents that ended by themselves
	closed bool
}

// Build builds the program into a directory and returns its path.
func Build(dir string) (string, error) {
	return build(dir, "scagent", "github.com/scagent/scagent")
}

// BuildTask builds the command of the chaos tasks, see package task.
func BuildTask(dir string) (string, error) {
	return build(dir, "task", "github.com/scagent/scagent/test/chaos/task")
}

// BuildLongTask builds the command of the long tasks, see package longtask.
func BuildLongTask(dir string) (string, error) {
	return build(dir, "longtask", "github.com/scagent/scagent/test/chaos/longtask")
}

func build(dir, name, pkg string) (string, error) {
	path := filepath.Join(dir, name)
	cmd := exec.Command("go", "build", "-o", path, pkg)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build %s: %w\n%s", pkg, err, out)
	}
	return path, nil
}

// Lacks returns what this machine lacks for clusters, or an empty string.
func Lacks() string {
	var lacks []string
	if err := cmp.Or(suite.Mounts.Err(), suite.Networks.Err()); err != nil {
		lacks = append(lacks, fmt.Sprintf("the rights of root (%v)", err))
	}
	for _, p := range []string{"ip", "unshare", "nsenter", "mount", "nft", "go"} {
		if _, err := exec.LookPath(p); err != nil {
			lacks = append(lacks, p)
		}
	}
	return strings.Join(lacks, ", ")
}

// New creates the hosts and starts the agents.
func New(cfg Config) (c *Cluster, err error) {
	if lacks := Lacks(); lacks != "" {
		return nil, fmt.Errorf("this machine lacks %s", lacks)
	}
	if len(cfg.Nodes) == 0 || len(cfg.Nodes) > 250 {
		return nil, fmt.Errorf("a cluster of %d nodes; want 1 to 250", len(cfg.Nodes))
	}
	c = &Cluster{cfg: cfg, open: map[fault]bool{}, launcher: hosts.NewLauncher(), cgroup: hosts.Cgroup{Name: "scagent-chaos"}}
	c.lab = hosts.New(cfg.Dir, c.cgroup.Use)
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	if c.history, err = history.Open(c.Path("history-harness.jsonl"), log.New(os.Stderr, "", 0), history.Event{Node: "harness", Boot: "1"}); err != nil {
		return nil, err
	}
	if cfg.Fabric {
		c.fabric = fabric.New(cfg.Seed)
	}
	if err := c.makeHosts(); err != nil {
		return nil, err
	}
	for _, n := range c.nodes {
		if err := n.start(); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func (c *Cluster) makeHosts() error {
	var list []*hosts.Host
	for i, nc := range c.cfg.Nodes {
		h, err := c.lab.Host()
		if err != nil {
			return err
		}
		list = append(list, h)
		n := &Node{Name: nc.Name, cfg: nc, c: c, host: h, addr: netip.AddrFrom4([4]byte{10, 77, 0, byte(i + 1)}), state: c.Path("state/" + nc.Name), loss: map[string]float64{}, cut: map[string]bool{}}
		if err := os.MkdirAll(n.state, 0o711); err != nil {
			return err
		}
		if c.cfg.DiskBytes > 0 {
			if err := h.Run(fmt.Sprintf("mount -t tmpfs -o mode=711,size=%d tmpfs %s", c.cfg.DiskBytes, n.state)); err != nil {
				return err
			}
		}
		if n.log, err = os.OpenFile(c.Path(nc.Name+".log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644); err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
		if c.fabric != nil {
			if err := fabric.Attach(c.fabric, n.Name, h, n.addr); err != nil {
				return err
			}
		}
	}
	if c.fabric != nil {
		return nil
	}
	_, err := c.lab.Connect("10.77.0", list...)
	return err
}

// Path returns the path of a file in the directory of the run.
func (c *Cluster) Path(name string) string { return filepath.Join(c.cfg.Dir, name) }

// Node returns the node of a name, or nil.
func (c *Cluster) Node(name string) *Node {
	for _, n := range c.nodes {
		if n.Name == name {
			return n
		}
	}
	return nil
}

// Await waits until the agent of a node sees all nodes alive. After that, the ids of the nodes are
// known.
func (c *Cluster) Await(ctx context.Context, name string) error {
	cl, err := c.Node(name).Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		ms, err := cl.Members(ctx)
		alive := 0
		for _, m := range ms {
			if m.Status == "alive" && c.Node(m.Name) != nil { // the keepers run a further member
				alive++
			}
		}
		if alive == len(c.nodes) {
			for _, m := range ms {
				if n := c.Node(m.Name); n != nil {
					n.id = m.ID
				}
			}
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("%s sees %d of %d nodes alive (%v): %w", name, alive, len(c.nodes), err, ctx.Err())
		}
	}
}

// Ended returns the number of agents that ended by themselves. failed describes those for which
// there was no reason: nothing was wrong with the node, and the agent did not refuse to start.
func (c *Cluster) Ended() (all int, failed []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended, append([]string(nil), c.failed...)
}

func (c *Cluster) logf(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cfg.Log != nil {
		c.cfg.Log(fmt.Sprintf(format, args...))
	}
}

// Close kills the agents and removes everything except the directory. It may be called twice.
func (c *Cluster) Close() error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil
	}
	c.closed = true
	c.mu.Unlock()
	for _, n := range c.nodes {
		n.kill()
	}
	c.wg.Wait()
	c.launcher.Close()
	c.cgroup.Remove()
	if c.fabric != nil {
		c.fabric.Close()
	}
	c.lab.Close()
	var errs []error
	for _, n := range c.nodes {
		errs = append(errs, n.log.Close())
	}
	return errors.Join(append(errs, c.history.Close())...)
}

// Client returns a client of the node's agent. It must be closed.
func (n *Node) Client() (*client.Client, error) {
	return client.New("unix://" + n.host.Path("/run/scagent/1.sock"))
}

// SaveDisks copies the state directories from the disks in memory to the directory of the run,
// where they are without DiskBytes. The agents must have ended. Work directories of tasks are
// omitted, because they may be deleted meanwhile.
func (c *Cluster) SaveDisks() error {
	if c.cfg.DiskBytes == 0 {
		return nil
	}
	for _, n := range c.nodes {
		disk := n.host.Path(n.state)
		entries, err := os.ReadDir(disk)
		if err != nil {
			return fmt.Errorf("save the disk of %s: %w", n.Name, err)
		}
		args := []string{"-a", "-t", n.state}
		for _, e := range entries {
			if e.Name() != "work" {
				args = append(args, filepath.Join(disk, e.Name()))
			}
		}
		if out, err := exec.Command("cp", args...).CombinedOutput(); err != nil {
			return fmt.Errorf("save the disk of %s: %w\n%s", n.Name, err, out)
		}
	}
	return nil
}
