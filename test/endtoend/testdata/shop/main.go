// Shop embeds an agent in a pool of its own, and prints the id of a job that waits.
package main

import (
	"context"
	"fmt"
	"log"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

func main() {
	cfg := agent.EmbeddedConfig()
	cfg.Cluster = "shop"
	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}

	ctx := context.Background()
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}

	job, err := tasks.NewFunc[int, int]("absent", nil).Enqueue(ctx, a, 0, tasks.JobOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("job", job.ID)
	<-a.Done()
}
