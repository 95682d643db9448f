package agent_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

// This example raises an alert when a job fails for good, and later retries the jobs that have
// failed in the last 24 hours.
func ExampleJobs_List() {
	type Order struct{ Number, Cents int }

	var bankIsUp atomic.Bool
	charge := tasks.NewFunc("charge", func(_ context.Context, o Order) (int, error) {
		if !bankIsUp.Load() {
			return 0, errors.New("the bank is down")
		}
		return o.Cents, nil
	})
	var a *agent.Agent
	alert := func(ctx context.Context, next func(context.Context) error) error {
		err := next(ctx)
		if tasks.IsFinalFailure(ctx, err) {
			info := tasks.FromContext(ctx)
			job, _ := a.Jobs().Get(context.WithoutCancel(ctx), info.Task)
			fmt.Printf("ALERT: %s has failed in attempt %d: %v\n", job.Key, info.Attempt, err)
		}
		return err
	}

	dir, err := os.MkdirTemp("", "shop")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	ctx := context.Background()
	cfg := alone() // in a program: agent.EmbeddedConfig()
	cfg.StateDir = dir
	a, err = agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(a.Handle(charge), a.Use(alert), a.Start(ctx)); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(ctx)

	payment, err := charge.Enqueue(ctx, a, Order{4711, 995}, tasks.JobOptions{Key: "charge/4711", Retry: 1})
	if err != nil {
		log.Fatal(err)
	}
	payment.Wait(ctx)
	bankIsUp.Store(true)

	for _, state := range []tasks.State{tasks.StateFailed, tasks.StateLost} {
		jobs, err := a.Jobs().List(ctx, agent.JobFilter{State: state, Function: "charge"})
		if err != nil {
			log.Print(err) // with agent.ErrIncompleteList, jobs has those that were found
		}

		for _, job := range jobs {
			if job.FinishedAt == nil || time.Since(job.FinishedAt.Time) > 24*time.Hour {
				continue
			}

			order, err := charge.Argument(ctx, a, job.Run)
			if err == nil {
				err = a.Jobs().Retry(ctx, job.Run, agent.RetrySpec{})
			}
			fmt.Println("retry of", job.Key, order, err)
		}
	}

	fmt.Println(payment.Wait(ctx))
	// Output:
	// ALERT: charge/4711 has failed in attempt 2: the bank is down
	// retry of charge/4711 {4711 995} <nil>
	// 995 <nil>
}
