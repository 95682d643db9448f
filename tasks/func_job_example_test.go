package tasks_test

import (
	"context"
	"fmt"
	"log"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

func ExampleFunc_Enqueue() {
	invoice := tasks.NewFunc("invoice", func(_ context.Context, order int) (string, error) {
		return fmt.Sprintf("invoice for order %d", order), nil
	})

	ctx := context.Background()
	cfg := agent.EmbeddedConfig()

	// The agent of this example joins no pool and stores nothing.
	cfg.Bind = "127.0.0.1:0"
	cfg.Multicast = false
	cfg.Temporary = true

	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Handle(invoice); err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(ctx)

	// Enqueue does not wait for the call. The key prevents a second job for the same order.
	job, err := invoice.Enqueue(ctx, a, 1042, tasks.JobOptions{Key: "invoice/1042"})
	if err != nil {
		log.Fatal(err)
	}

	// The id is enough to get the result later.
	text, err := invoice.Job(a, job.ID).Wait(ctx)
	fmt.Println(text, err)
	// Output: invoice for order 1042 <nil>
}
