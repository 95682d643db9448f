// Million ships itself to the agents of a pool, makes many calls there, and checks each result. It prints a line when
// every worker has answered and a third of the calls is done, and its totals as JSON at the end.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

var square = tasks.NewFunc("square", func(_ context.Context, n int64) (int64, error) {
	return n * n, nil
}).With(tasks.CallOptions{Ship: true})

func main() {
	agent.RunShipped(square)
	cfg := agent.EmbeddedConfig()
	cfg.Name, cfg.Temporary, cfg.Roles = "million", true, []membership.Role{membership.RoleMaster}
	flag.StringVar(&cfg.Cluster, "cluster", "", "`NAME` of the pool")
	flag.StringVar(&cfg.StateDir, "state-dir", "", "state `DIR`")
	calls := flag.Int("calls", 1_000_000, "make `N` calls")
	workers := flag.Int("workers", 3, "expect `N` workers")
	flag.Parse()
	ctx := context.Background()
	a, err := agent.New(cfg)
	check(err)
	check(a.Start(ctx))
	defer a.Stop(ctx)
	check(a.AwaitMembers(ctx, *workers+1))
	batch, err := a.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 1000)
	check(err)
	go func() {
		defer batch.Seal()
		for n := range int64(*calls) {
			t, err := square.Task(n)
			check(err)
			_, err = batch.Add(ctx, &t)
			check(err)
		}
	}()
	totals := struct {
		Results, Repeated int
		ByWorker          map[string]int
	}{ByWorker: map[string]int{}}
	answered, announced := make([]bool, *calls), false
	for r := range batch.Results(ctx) {
		got, err := square.Result(&r)
		if n := int64(r.Index); err != nil || got != n*n || answered[n] {
			log.Fatalf("call %d = %d, %v; answered before: %v", n, got, err, answered[n])
		}
		answered[r.Index] = true
		totals.Results++
		totals.ByWorker[r.Worker]++
		if r.Attempt > 1 {
			totals.Repeated++
		}
		if !announced && totals.Results >= *calls/3 && len(totals.ByWorker) == *workers {
			announced = true
			fmt.Fprintln(os.Stderr, "all workers have answered")
		}
	}
	check(json.NewEncoder(os.Stdout).Encode(totals))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
