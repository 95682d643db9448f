package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"strings"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// connect starts an agent in this process, and returns a client for it. The agent joins no pool,
// and offers the functions "shout" and "block". To use the agent that is already running on your
// host, call client.Find("") instead.
func connect() (c *client.Client, stop func()) {
	shout := tasks.NewFunc("shout", func(_ context.Context, text string) (string, error) {
		return strings.ToUpper(text), nil
	})
	block := tasks.NewFunc("block", func(ctx context.Context, _ string) (string, error) {
		<-ctx.Done()
		return "", ctx.Err()
	})

	cfg := agent.EmbeddedConfig()
	cfg.Name, cfg.Bind, cfg.Multicast, cfg.Temporary = "alpha", "127.0.0.1:0", false, true

	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Handle(shout, block); err != nil {
		log.Fatal(err)
	}
	if err := a.Start(context.Background()); err != nil {
		log.Fatal(err)
	}

	c = client.ForHandler(a.APIHandler())
	return c, func() {
		c.Close()
		a.Stop(context.Background())
	}
}

// call returns a task that calls a function with one string.
func call(function, arg string) api.TaskSpec {
	encoded, _ := json.Marshal(arg) // a string always encodes
	return api.TaskSpec{Kind: tasks.Function, Name: function, Args: []json.RawMessage{encoded}}
}

// printResults prints the result of each task in a stream, and closes the stream.
func printResults(stream *client.Stream) {
	defer stream.Close()

	for {
		e, err := stream.Next()
		if err == io.EOF {
			return
		}
		if err != nil {
			log.Fatal(err)
		}

		if e.Type == api.StreamResult {
			fmt.Println(e.Result.State, string(e.Result.Result))
		}
	}
}

// Submit a task, and wait for its result.
func Example() {
	c, stop := connect()
	defer stop()

	stream, err := c.SubmitFollow(context.Background(), api.SubmitRequest{Task: call("shout", "hello")})
	if err != nil {
		log.Fatal(err)
	}

	printResults(stream)
	// Output: done "HELLO"
}

// A rejected request returns an *api.Error, whose code a program can test.
func Example_errors() {
	c, stop := connect()
	defer stop()

	_, err := c.ForceLeave(context.Background(), "omega")

	var rejected *api.Error
	if errors.As(err, &rejected) && rejected.Code == api.CodeNoMember {
		fmt.Println("there is no such member")
	}
	// Output: there is no such member
}

func ExampleClient_Members() {
	c, stop := connect()
	defer stop()

	members, err := c.Members(context.Background())
	if err != nil {
		log.Fatal(err)
	}

	for _, m := range members {
		fmt.Println(m.Name, m.Status)
	}
	// Output: alpha alive
}

// Submit returns as soon as the agent has accepted the job. Any client can collect the result
// later, by the job's ID.
func ExampleClient_Submit() {
	c, stop := connect()
	defer stop()
	ctx := context.Background()

	job, err := c.Submit(ctx, api.SubmitRequest{Task: call("shout", "later")})
	if err != nil {
		log.Fatal(err)
	}

	stream, err := c.AwaitRun(ctx, job.Run)
	if err != nil {
		log.Fatal(err)
	}

	printResults(stream)
	// Output: done "LATER"
}

func ExampleClient_Cancel() {
	c, stop := connect()
	defer stop()
	ctx := context.Background()

	job, err := c.Submit(ctx, api.SubmitRequest{Task: call("block", "")})
	if err != nil {
		log.Fatal(err)
	}

	n, err := c.Cancel(ctx, job.Run, tasks.StopCancel)
	if err != nil {
		log.Fatal(err)
	}

	fmt.Println("cancelled tasks:", n)
	// Output: cancelled tasks: 1
}
