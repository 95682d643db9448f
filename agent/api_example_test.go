package agent_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

func ExampleAgent_APIHandler() {
	square := tasks.NewFunc("square", func(_ context.Context, n int) (int, error) { return n * n, nil })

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
	if err := a.Handle(square); err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(ctx)

	c := client.ForHandler(a.APIHandler()) // for an agent in another process: client.Find("")
	defer c.Close()

	task := api.TaskSpec{Kind: tasks.Function, Name: "square", Args: []json.RawMessage{json.RawMessage("12")}}
	stream, err := c.SubmitFollow(ctx, api.SubmitRequest{Task: task})
	if err != nil {
		log.Fatal(err)
	}
	defer stream.Close()

	for {
		e, err := stream.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			log.Fatal(err)
		}

		if e.Type == api.StreamResult {
			fmt.Println(e.Result.State, string(e.Result.Result))
		}
	}
	// Output: done 144
}
