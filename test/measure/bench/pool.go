package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/membership"
)

func init() { roles["member"] = memberRole }

// clusterAgent returns an agent like that of `scagent agent`, but on loopback, and without a socket
// and a state directory.
func clusterAgent(s spec, change func(*agent.Config)) (*agent.Agent, error) {
	cfg := agent.DefaultConfig()
	cfg.TellsTrust = true
	cfg.Bind, cfg.Cluster, cfg.Multicast, cfg.Temporary = "127.0.0.1:0", s.Cluster, false, true
	if s.Slots > 0 {
		cfg.Slots = s.Slots
	}
	if s.Join != "" {
		cfg.Join = []string{s.Join}
	}
	change(&cfg)
	a, err := agent.New(cfg)
	if err != nil {
		return nil, err
	}
	if err := a.Handle(noop); err != nil {
		return nil, err
	}
	return a, a.Start(context.Background())
}

// crowd counts the members that an agent has seen.
type crowd struct {
	mu      sync.Mutex
	present map[string]bool
	changed chan struct{} // closed and replaced when present changes
}

func newCrowd() *crowd { return &crowd{present: map[string]bool{}, changed: make(chan struct{})} }

func (c *crowd) on(e membership.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.Member.Status.Present() {
		c.present[e.Member.ID] = true
	} else {
		delete(c.present, e.Member.ID)
	}
	close(c.changed)
	c.changed = make(chan struct{})
}

// await waits until there are n members, and returns the time when that was so.
func (c *crowd) await(n int) (time.Time, error) {
	late := time.After(3 * time.Minute)
	for {
		c.mu.Lock()
		have, changed := len(c.present), c.changed
		c.mu.Unlock()
		if have == n {
			return time.Now(), nil
		}
		select {
		case <-changed:
		case <-late:
			return time.Time{}, fmt.Errorf("%d members after 3 minutes, want %d", have, n)
		}
	}
}

// moment answers the order "see": the time when the requested number of members was present.
type moment struct {
	At    int64 // Unix nanoseconds
	Error string
}

// memberRole is an agent with the default roles. It reports when it sees a number of members, and
// sends tasks to all.
func memberRole(in *json.Decoder, out *json.Encoder) error {
	var s spec
	if err := json.Unmarshal([]byte(getSpec()), &s); err != nil {
		return err
	}
	seen := newCrowd()
	a, err := clusterAgent(s, func(cfg *agent.Config) { cfg.OnEvent = seen.on })
	if err != nil {
		return err
	}
	defer a.Close()
	out.Encode(a.Self().AddrPort.String())
	for {
		var o order
		if err := in.Decode(&o); err != nil {
			return err
		}
		switch o.What {
		case "see":
			at, err := seen.await(o.N)
			m := moment{At: at.UnixNano()}
			if err != nil {
				m.Error = err.Error()
			}
			out.Encode(m)
		case "fan":
			out.Encode(toAll(context.Background(), a, o))
		default:
			return fmt.Errorf("unknown order %q", o.What)
		}
	}
}

// pool is a set of members, each in its own process.
type pool struct {
	cluster string
	addr    string // address of the first member
	members []*child
	started time.Time // time when the last member was started
}

// newPool starts k members at once, which join the first. It waits until all are up.
func newPool(ctx context.Context, k int) (*pool, error) {
	s := spec{Cluster: "bench" + strconv.Itoa(os.Getpid()), Slots: 2}
	var addr string
	first, err := spawnWith(ctx, "member", s, &addr)
	if err != nil {
		return nil, err
	}
	p := &pool{cluster: s.Cluster, addr: addr, members: []*child{first}}
	s.Join = addr
	for range k - 1 {
		c, err := begin(ctx, "member", s)
		if err != nil {
			p.stop()
			return nil, err
		}
		p.members = append(p.members, c)
	}
	p.started = time.Now()
	for _, c := range p.members[1:] {
		if err := c.answer(&addr); err != nil {
			p.stop()
			return nil, err
		}
	}
	return p, nil
}

// begin is like spawnWith, but does not wait for the first answer.
func begin(ctx context.Context, role string, s spec) (*child, error) {
	b, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	os.Setenv(specVar, string(b))
	return launch(ctx, role)
}

// see waits until every member sees n members, and returns the time when the last one did.
func (p *pool) see(n int) (last time.Time, err error) {
	for _, c := range p.members {
		if err := c.send.Encode(order{What: "see", N: n}); err != nil {
			return last, err
		}
	}
	for _, c := range p.members {
		var m moment
		if err := c.answer(&m); err != nil {
			return last, err
		}
		if m.Error != "" {
			return last, errors.New(m.Error)
		}
		if at := time.Unix(0, m.At); at.After(last) {
			last = at
		}
	}
	return last, nil
}

func (p *pool) stop() {
	for _, c := range p.members {
		c.in.Close()
	}
	for _, c := range p.members {
		c.cmd.Wait()
	}
}

// kill ends a member like kill -9.
func (p *pool) kill(i int) time.Time {
	c := p.members[i]
	p.members = append(p.members[:i:i], p.members[i+1:]...)
	at := time.Now()
	c.cmd.Process.Kill()
	go c.cmd.Wait()
	return at
}

func ms(d time.Duration) float64 { return float64(d) / 1e6 }

// joinRow measures the time from the start of the last of k processes until all members see each
// other. The worst of many runs matters.
func joinRow(k int) row {
	return row{name: fmt.Sprint("join", k), what: fmt.Sprintf("%d agents as processes join one: from the start of the last until all see all", k), unit: "ms", less: true, parties: []party{
		{"scagent", func(ctx context.Context) (float64, error) {
			p, err := newPool(ctx, k)
			if err != nil {
				return 0, err
			}
			defer p.stop()
			last, err := p.see(k)
			return ms(last.Sub(p.started)), err
		}},
	}}
}

// lossRow measures the time from a kill -9 until all other members list the process as failed.
func lossRow(k int) row {
	return row{name: fmt.Sprint("loss", k), what: fmt.Sprintf("kill -9 of one of %d agents until all others say so", k), unit: "ms", less: true, parties: []party{
		{"scagent", func(ctx context.Context) (float64, error) {
			p, err := newPool(ctx, k)
			if err != nil {
				return 0, err
			}
			defer p.stop()
			if _, err := p.see(k); err != nil {
				return 0, err
			}
			at := p.kill(k / 2)
			last, err := p.see(k - 1)
			return ms(last.Sub(at)), err
		}},
	}}
}

// idleRow measures the CPU time of an idle agent in a pool of k, over 20 s.
func idleRow(k int) row {
	return row{name: fmt.Sprint("idle", k), what: fmt.Sprintf("CPU of each of %d idle agents", k), unit: "millionths of a core", less: true, parties: []party{
		{"scagent", func(ctx context.Context) (float64, error) {
			cluster, join := "bench"+strconv.Itoa(os.Getpid()), ""
			var pids []int
			for range k {
				args := []string{"-cluster", cluster}
				if join != "" {
					args = append(args, "-join", join)
				}
				a, err := newRealAgent(ctx, args...)
				if err != nil {
					return 0, err
				}
				defer a.stop()
				join = a.addr
				pids = append(pids, a.cmd.Process.Pid)
			}
			const settle, measured = 10 * time.Second, 20 * time.Second
			time.Sleep(settle)
			before, err := cpu(pids)
			if err != nil {
				return 0, err
			}
			time.Sleep(measured)
			after, err := cpu(pids)
			return 1e6 * (after - before).Seconds() / measured.Seconds() / float64(k), err
		}},
	}}
}

// cpu returns the CPU time of processes according to the scheduler. /proc/PID/stat would be too
// coarse, because it counts hundredths of a second.
func cpu(pids []int) (time.Duration, error) {
	var sum time.Duration
	for _, pid := range pids {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
		if err != nil {
			return 0, err
		}
		for _, name := range threads {
			b, err := os.ReadFile(name)
			if err != nil {
				return 0, err
			}
			used, _, _ := strings.Cut(string(b), " ")
			ns, err := strconv.ParseInt(used, 10, 64)
			if err != nil {
				return 0, err
			}
			sum += time.Duration(ns)
		}
	}
	return sum, nil
}

// resident returns the resident memory of a process in MB.
func resident(pid int) (float64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0, err
	}
	pages, err := strconv.Atoi(strings.Fields(string(b))[1])
	return float64(pages*os.Getpagesize()) / 1e6, err
}

// program returns the path of scagent. Unless -scagent names it, it is built in a temporary directory.
var program = sync.OnceValues(func() (string, error) {
	if *givenProgram != "" {
		return filepath.Abs(*givenProgram)
	}

	dir, err := os.MkdirTemp(tempDir, "program-")
	if err != nil {
		return "", err
	}
	build := exec.Command("../../tools/build.sh", dir+"/scagent") // this module lacks the dependencies of the commands
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return dir + "/scagent", nil
})

// realAgent is a process of `scagent agent`.
type realAgent struct {
	cmd  *exec.Cmd
	addr string
	api  string // for -addr
	dir  string
}

func newRealAgent(ctx context.Context, args ...string) (*realAgent, error) {
	bin, err := program()
	if err != nil {
		return nil, err
	}
	a := &realAgent{}
	if a.dir, err = os.MkdirTemp(tempDir, "agent-"); err != nil {
		return nil, err
	}
	if err := os.Chmod(a.dir, 0o711); err != nil { // tasks of root's agents run as nobody
		return nil, err
	}
	a.cmd = exec.CommandContext(ctx, bin, append([]string{"agent", "-state-dir", a.dir, "-bind", "127.0.0.1:0", "-no-multicast"}, args...)...)
	a.cmd.Env = append(os.Environ(), "XDG_RUNTIME_DIR="+a.dir)
	errs, err := a.cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := a.cmd.Start(); err != nil {
		return nil, err
	}
	atEnd(a.stop)
	// The addresses are on separate lines, or on one line in older releases.
	text, err := readThrough(errs, "unix://")
	if err != nil {
		a.stop()
		return nil, err
	}
	_, rest, _ := strings.Cut(text, " is up at ")
	a.addr, _, _ = strings.Cut(rest, " ")
	a.api = strings.TrimSpace(text[strings.LastIndex(text, "unix://"):])
	return a, nil
}

func (a *realAgent) stop() {
	a.cmd.Process.Signal(syscall.SIGTERM)
	a.cmd.Wait()
	os.RemoveAll(a.dir)
}

// memoryRow measures the resident memory of a single idle agent.
func memoryRow() row {
	return row{name: "memory", what: "resident memory of an idle `scagent agent`, its supervisor process not included", unit: "MB", less: true, parties: []party{
		{"scagent", func(ctx context.Context) (float64, error) {
			a, err := newRealAgent(ctx, "-cluster", "bench")
			if err != nil {
				return 0, err
			}
			defer a.stop()
			time.Sleep(5 * time.Second) // by then the memory for the start is released, if it ever is
			return resident(a.cmd.Process.Pid)
		}},
	}}
}
