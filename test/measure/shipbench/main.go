//go:build linux

// Shipbench compares shipped calls with calls of a registered function, between two processes of this host. It prints
// the medians of several rounds, each with a new worker. Run it on an idle machine:
//
//	CGO_ENABLED=0 go run -ldflags='-s -w' ./test/measure/shipbench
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
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

var (
	increment = tasks.NewFunc("increment", func(_ context.Context, n int) (int, error) { return n + 1, nil })
	self      = tasks.NewFunc("self", func(context.Context, struct{}) (int, error) { return os.Getpid(), nil })
	ship      = tasks.CallOptions{Ship: true}
)

var (
	rounds = flag.Int("rounds", 5, "`N` workers, one after the other")
	calls  = flag.Int("calls", 10_000, "`N` calls for each figure of a round")
	serve  = flag.String("serve", "", "be the worker of this `CLUSTER`")
)

const slots = 2

// figures has the times of all rounds, by their names.
type figures struct {
	names []string
	times map[string][]time.Duration
}

func (f *figures) add(name string, d time.Duration) {
	if f.times[name] == nil {
		f.names = append(f.names, name)
	}
	f.times[name] = append(f.times[name], d)
}

func main() {
	agent.RunShipped(increment, self)
	flag.Parse()
	if *serve != "" {
		a := start(*serve, membership.RoleWorker)
		defer a.Close()
		fmt.Println(a.Info().Addr)
		io.Copy(io.Discard, os.Stdin) // until the round has ended
		return
	}
	f := &figures{times: map[string][]time.Duration{}}
	for range *rounds {
		round(f)
	}
	for _, name := range f.names {
		times := f.times[name]
		fmt.Printf("%-50s %10v  (%v to %v)\n", name, median(times), slices.Min(times), slices.Max(times))
	}
}

func median(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)/2]
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func start(cluster string, role membership.Role, join ...string) *agent.Agent {
	cfg := agent.DefaultConfig()
	cfg.Cluster, cfg.Name, cfg.Roles, cfg.Join, cfg.Slots = cluster, string(role), []membership.Role{role}, join, slots
	cfg.Bind, cfg.Multicast, cfg.Temporary, cfg.TellsTrust = "127.0.0.1:0", false, true, true
	a, err := agent.New(cfg)
	check(err)
	check(errors.Join(a.Handle(increment), a.Start(context.Background())))
	return a
}

// round starts a worker and a master, and adds their figures.
func round(f *figures) {
	cluster := fmt.Sprint("shipbench-", os.Getpid())
	worker := exec.Command("/proc/self/exe", "-serve", cluster)
	worker.Stderr = os.Stderr
	in, err1 := worker.StdinPipe()
	out, err2 := worker.StdoutPipe()
	check(errors.Join(err1, err2, worker.Start()))
	defer worker.Wait()
	defer in.Close()
	var addr string
	_, err := fmt.Fscanln(bufio.NewReader(out), &addr)
	check(err)
	a := start(cluster, membership.RoleMaster, addr)
	defer a.Close()
	measure(a, increment, 1, 1) // opens the link

	f.add("a command with an input as large as the program", transfer(a))

	began := time.Now()
	_, err = increment.With(ship).Call(context.Background(), a, tasks.Any(), 1)
	check(err)
	f.add("first shipped call, with the transfer", time.Since(began))

	for _, callers := range []int{1, 16} {
		for _, kind := range []string{"registered", "shipped"} {
			name := fmt.Sprintf("%d callers, %s: ", callers, kind)
			pids := append(shippedProcesses(a), os.Getpid(), worker.Process.Pid)
			began, used := time.Now(), processorTime(pids)
			f.add(name+"median call", measure(a, increment.With(tasks.CallOptions{Ship: kind == "shipped"}), callers, *calls))
			f.add(name+"time / calls", time.Since(began)/time.Duration(*calls))
			f.add(name+"processor time / calls", (processorTime(pids)-used)/time.Duration(*calls))
		}
	}
}

// transfer returns the time to store a file of the size of the program, and to run true with it on the worker.
func transfer(a *agent.Agent) time.Duration {
	program, err := os.Open("/proc/self/exe")
	check(err)
	defer program.Close()
	began := time.Now()
	hash, size, err := a.PutBlob(context.Background(), io.MultiReader(program, strings.NewReader("another hash")))
	check(err)
	input := tasks.Input{Name: "input", Content: tasks.Content{Blob: hash, Size: size}}
	r, err := a.Call(context.Background(), tasks.Task{Kind: tasks.Command, Argv: []string{"true"}, Inputs: []tasks.Input{input}}, tasks.Any())
	check(errors.Join(err, r.Err()))
	return time.Since(began)
}

// measure makes n calls, and returns the time of the median one.
func measure(a *agent.Agent, f tasks.Func[int, int], callers, n int) time.Duration {
	times := make([]time.Duration, n)
	var wg sync.WaitGroup
	for first := range callers {
		wg.Go(func() {
			for i := first; i < n; i += callers {
				began := time.Now()
				_, err := f.Call(context.Background(), a, tasks.Any(), i)
				check(err)
				times[i] = time.Since(began)
			}
		})
	}
	wg.Wait()
	return median(times)
}

// shippedProcesses makes the worker start a process for each slot, and returns their ids.
func shippedProcesses(a *agent.Agent) (pids []int) {
	for len(pids) < slots {
		found := make(chan int)
		for range 4 * slots {
			go func() {
				pid, err := self.With(ship).Call(context.Background(), a, tasks.Any(), struct{}{})
				check(err)
				found <- pid
			}()
		}
		for range 4 * slots {
			if pid := <-found; !slices.Contains(pids, pid) {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

// processorTime returns the processor time that the processes have used.
func processorTime(pids []int) (sum time.Duration) {
	for _, pid := range pids {
		var t unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &t); err != nil { // the id that clock_getcpuclockid(3) returns
			log.Fatalf("process %d has ended, perhaps after an idle minute; lower -calls (%v)", pid, err)
		}
		sum += time.Duration(t.Nano())
	}
	return sum
}
