//go:build linux

// Smalldisk runs many tasks through a master with a small disk, and fails if the master
// refuses one, takes too much memory, or takes more and more:
//
//	go run ./test/harness/smalldisk                                     a minute
//	go run ./test/harness/smalldisk -disk 500 -large 20000 -short 1000000   half an hour
//
// The master and its worker are processes of their own. The disk is a tmpfs, for which the
// program needs root; -dir takes a directory on another small disk instead. First come the
// large tasks, commands with 1 MB of output each, then the short ones, calls of a function.
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

var (
	disk   = flag.Int("disk", 100, "size of the master's disk, in MB")
	large  = flag.Int("large", 400, "how many tasks write 1 MB")
	short  = flag.Int("short", 10_000, "how many tasks do nothing")
	most   = flag.Int("memory", 150, "how much memory the master may take, in MB")
	at     = flag.Int("at", 16, "how many tasks are submitted at a time")
	dir    = flag.String("dir", "", "the master's state directory; default: a new tmpfs")
	role   = flag.String("role", "", "be the agent with this role (used by the program itself)")
	joinAt = flag.String("join", "", "the address that it joins at (likewise)")
)

// growth is the allowed ratio between the master's memory in the last quarter of a phase and in the
// third. Measurements vary, because garbage is collected at different times.
const growth = 1.15

func main() {
	agent.RunHelper()
	flag.Parse()
	err := error(nil)
	if *role != "" {
		err = beAgent()
	} else {
		err = run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "smalldisk:", err)
		os.Exit(1)
	}
}

// noop is the function that the short tasks call.
var noop = tasks.NewFunc("noop", func(context.Context, struct{}) (struct{}, error) { return struct{}{}, nil })

// beAgent runs an agent until standard input ends, and prints its addresses.
func beAgent() error {
	agent.TuneHeap()
	cfg := agent.DefaultConfig()
	cfg.TellsTrust = true
	cfg.Name, cfg.Cluster, cfg.Multicast, cfg.Bind = *role, "smalldisk", false, "127.0.0.1:0"
	cfg.Roles, cfg.Slots, cfg.StateDir = []membership.Role{membership.Role(*role)}, 4, *dir
	cfg.Temporary = *dir == ""
	cfg.Logger = log.New(warnings{}, "", 0)
	if *joinAt != "" {
		cfg.Join = []string{*joinAt}
	}
	a, err := agent.New(cfg)
	if err == nil {
		err = a.Handle(noop)
	}
	if err == nil {
		err = a.Start(context.Background())
	}
	if err != nil {
		return err
	}
	fmt.Println(a.Info().Addr, a.Info().Socket)
	io.Copy(io.Discard, os.Stdin)
	return a.Close()
}

// warnings writes only warnings and errors.
type warnings struct{}

func (warnings) Write(b []byte) (int, error) {
	if s := string(b); strings.Contains(s, "[WARN]") || strings.Contains(s, "[ERR]") {
		os.Stderr.Write(b)
	}
	return len(b), nil
}

// process is an agent in a process of its own.
type process struct {
	cmd          *exec.Cmd
	stdin        io.Closer
	addr, socket string
}

func start(args ...string) (*process, error) {
	p := &process{cmd: exec.Command("/proc/self/exe", args...)}
	p.cmd.Stderr = os.Stderr
	var err error
	if p.stdin, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := p.cmd.StdoutPipe()
	if err == nil {
		err = p.cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return nil, fmt.Errorf("the agent did not start: %w", errors.Join(err, p.stop()))
	}
	p.addr, p.socket, _ = strings.Cut(strings.TrimSpace(line), " ")
	return p, nil
}

func (p *process) stop() error {
	p.stdin.Close()
	return p.cmd.Wait()
}

func run() (err error) {
	if *dir == "" {
		if *dir, err = os.MkdirTemp("", "scagent-smalldisk-"); err != nil {
			return err
		}
		defer os.RemoveAll(*dir)
		if err := syscall.Mount("tmpfs", *dir, "tmpfs", 0, fmt.Sprintf("size=%dm,mode=755", *disk)); err != nil {
			return fmt.Errorf("mount a tmpfs: %w; run this as root, or give it a directory with -dir", err)
		}
		defer syscall.Unmount(*dir, syscall.MNT_DETACH)
	}
	master, err := start("-role", "master", "-dir", filepath.Join(*dir, "state"))
	if err != nil {
		return err
	}
	defer master.stop()
	worker, err := start("-role", "worker", "-join", master.addr)
	if err != nil {
		return err
	}
	defer worker.stop()
	c, err := client.New("unix://" + master.socket)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, phase := range []struct {
		name   string
		task   tasks.Task
		tasks  int
		output int64
	}{
		{"large", tasks.Task{Kind: tasks.Command, Shell: "head -c 1000000 /dev/zero | tr '\\0' x"}, *large, 1_000_000},
		{"short", tasks.Task{Kind: tasks.Function, Name: "noop"}, *short, 0},
	} {
		w := watch(master.cmd.Process.Pid)
		begin := time.Now()
		err := submit(c, phase.task, phase.tasks, phase.output)
		if wrong := w.end(); err == nil {
			err = wrong
		}
		fmt.Printf("%s: %d tasks in %v; %s\n", phase.name, phase.tasks, time.Since(begin).Round(time.Second), w)
		if err != nil {
			return fmt.Errorf("%s tasks: %w", phase.name, err)
		}
	}
	return nil
}

// submit runs n tasks, some at a time, and checks how much output each has.
func submit(c *client.Client, t tasks.Task, n int, output int64) error {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	var next atomic.Int64
	var wg sync.WaitGroup
	for range *at {
		wg.Go(func() {
			for i := next.Add(1); i <= int64(n) && ctx.Err() == nil; i = next.Add(1) {
				if err := one(ctx, c, t, output); err != nil {
					cancel(fmt.Errorf("task %d: %w", i, err))
				}
			}
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}

func one(ctx context.Context, c *client.Client, t tasks.Task, output int64) error {
	s, err := c.SubmitFollow(ctx, api.SubmitRequest{Task: api.TaskSpec{Task: t}})
	if err != nil {
		return err
	}
	defer s.Close()
	for wrote := int64(0); ; {
		e, err := s.Next()
		if err != nil {
			return err
		}
		wrote += int64(len(e.DataBase64))
		if e.Type != api.StreamResult {
			continue
		}
		if e.Result.State != tasks.StateDone || wrote != output {
			return fmt.Errorf("it is %s (%s) and wrote %d bytes, want done and %d", e.Result.State, e.Result.Error, wrote, output)
		}
		return nil
	}
}

// watcher measures the memory of a process.
type watcher struct {
	pid    int
	quit   chan struct{}
	ended  chan struct{}
	values []int // MB, one each interval
}

const interval = 100 * time.Millisecond

func watch(pid int) *watcher {
	w := &watcher{pid: pid, quit: make(chan struct{}), ended: make(chan struct{})}
	go func() {
		defer close(w.ended)
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				if mb, err := memory(w.pid); err == nil {
					w.values = append(w.values, mb)
				}
			case <-w.quit:
				return
			}
		}
	}()
	return w
}

// memory returns the memory of a process in MB, without mapped files, because the kernel reclaims
// their memory when it needs some.
func memory(pid int) (int, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(b), "RssAnon:")
	fields := strings.Fields(rest)
	if len(fields) == 0 {
		return 0, errors.New("the kernel does not tell RssAnon")
	}
	kb, err := strconv.Atoi(fields[0])
	return kb / 1000, err
}

// end ends the measurement, and returns an error if the memory exceeded a limit.
func (w *watcher) end() error {
	close(w.quit)
	<-w.ended
	third, last := w.quarter(2), w.quarter(3)
	switch {
	case w.peak() > *most:
		return fmt.Errorf("the master took %d MB of memory, want at most %d", w.peak(), *most)
	case len(w.values) >= 100 && last > third*growth:
		return fmt.Errorf("the master took %.0f MB of memory in the last quarter and %.0f in the one before, want no growth", last, third)
	}
	return nil
}

func (w *watcher) peak() (most int) {
	for _, v := range w.values {
		most = max(most, v)
	}
	return most
}

// quarter returns the mean of a quarter of the values, from 0.
func (w *watcher) quarter(i int) float64 {
	n := len(w.values) / 4
	sum := 0
	for _, v := range w.values[i*n : (i+1)*n] {
		sum += v
	}
	return float64(sum) / float64(max(1, n))
}

func (w *watcher) String() string {
	return fmt.Sprintf("memory of the master: at most %d MB; mean of each quarter %.0f, %.0f, %.0f, %.0f MB",
		w.peak(), w.quarter(0), w.quarter(1), w.quarter(2), w.quarter(3))
}
