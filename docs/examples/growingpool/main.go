// Growingpool distributes tasks while workers join and leave. A worker that joins gets tasks
// at once, and other workers repeat the tasks of a worker that fails.
//
//	growingpool -work                 # on each laptop, at any time
//	growingpool -tasks 1000           # on one host: submits tasks, prints their workers, and ends
//
// After ^C the submitting node adds no more tasks, and ends when the submitted ones have ended.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// square is the function that the workers run.
var square = tasks.NewFunc("square", func(ctx context.Context, n int) (int, error) {
	select {
	case <-time.After(20 * time.Millisecond): // simulates a longer calculation
		return n * n, nil
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
})

func main() {
	agent.RunHelper()
	log.SetFlags(0)
	cfg := agent.EmbeddedConfig()
	cfg.Temporary = true
	flag.StringVar(&cfg.Name, "name", "", "`NAME` of this node (default: the host's)")
	flag.StringVar(&cfg.Cluster, "cluster", "growingpool", "`NAME` of the pool")
	flag.StringVar(&cfg.Bind, "bind", "", "`ADDR[:PORT]` to listen at (default: all)")
	join := flag.String("join", "", "`ADDR` of another node, for networks without multicast")
	work := flag.Bool("work", false, "run tasks of other nodes until ^C")
	n := flag.Int("tasks", 1000, "submit `N` tasks")
	flag.Parse()
	if *join != "" {
		cfg.Join = []string{*join}
	}
	if !*work {
		cfg.Roles = []membership.Role{membership.RoleMaster}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second ^C ends the program at once
	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Handle(square); err != nil {
		log.Fatal(err)
	}
	if !*work {
		watch(a)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s is at %s\n", a.Self().Name, a.Self().AddrPort)
	if *work {
		<-ctx.Done()
		// Running tasks finish here. Tasks that wait here move to other workers.
		drain, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		a.Stop(drain)
		return
	}
	err = sumSquares(ctx, a, *n)
	if err := errors.Join(err, a.Stop(context.Background())); err != nil {
		log.Fatal(err)
	}
}

// watch prints the workers that join and leave.
func watch(a *agent.Agent) {
	for event, verb := range map[string]string{"workerAvailable": "joins", "workerUnavailable": "leaves"} {
		if _, err := a.On(event, func(e agent.Event) {
			fmt.Printf("%s %s\n", e.Member.Name, verb)
		}); err != nil {
			log.Fatal(err)
		}
	}
}

// sumSquares lets the workers square the numbers below n. It prints how many numbers each worker
// squared, and the sum of the squares.
func sumSquares(ctx context.Context, a *agent.Agent, n int) error {
	options := tasks.DefaultOptions()
	options.WaitWorkers = time.Hour // for the first worker
	batch, err := a.OpenBatch(tasks.Any(), options, 100)
	if err != nil {
		return err
	}
	go func() {
		defer batch.Seal()
		for i := 0; i < n && ctx.Err() == nil; i++ {
			t, err := square.Task(i)
			if err == nil {
				_, err = batch.Add(ctx, &t) // waits while 100 tasks are unfinished
			}
			if err != nil {
				return // Results ends when the added tasks have ended
			}
		}
	}()
	sum, tasksOf := 0, map[string]int{} // by name of the worker
	for r := range batch.Results(context.WithoutCancel(ctx)) {
		v, err := square.Result(&r)
		if err != nil {
			return err
		}
		sum += v
		tasksOf[r.Worker]++
		if tasksOf[r.Worker] == 1 {
			fmt.Printf("%s works\n", r.Worker)
		}
	}
	done := 0
	for _, w := range slices.Sorted(maps.Keys(tasksOf)) {
		fmt.Printf("%s did %d\n", w, tasksOf[w])
		done += tasksOf[w]
	}
	if done < n && ctx.Err() == nil {
		return fmt.Errorf("only %d of %d tasks are done", done, n)
	}
	fmt.Printf("sum %d\n", sum)
	return nil
}
