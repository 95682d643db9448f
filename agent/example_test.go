package agent_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// alone returns a configuration for examples, whose agents join no pool.
func alone() agent.Config {
	cfg := agent.EmbeddedConfig()
	cfg.Bind, cfg.Multicast, cfg.Temporary = "127.0.0.1:0", false, true
	return cfg
}

func Example() {
	words := tasks.NewFunc("words", func(_ context.Context, text string) (int, error) { return len(strings.Fields(text)), nil })

	ctx := context.Background()
	a, err := agent.New(alone()) // in a program: agent.EmbeddedConfig()
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Handle(words); err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(ctx)
	n, err := words.Call(ctx, a, tasks.Any(), "on any node that offers it")
	fmt.Println(n, err)
	// Output: 6 <nil>
}

func ExampleAgent_On() {
	type Build struct{ Commit string }
	ctx := context.Background()
	a, err := agent.New(alone())
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(ctx)
	heard := make(chan string)
	stop, err := a.On("build.*", func(e agent.Event) {
		var b Build
		if err := e.Data.Decode(&b); err != nil { // returns an error for an event without data
			return
		}
		heard <- e.Event + " " + b.Commit
	})
	if err != nil {
		log.Fatal(err)
	}
	defer stop()
	if err := a.Send(ctx, tasks.All(), "build.done", Build{"1f3a9c"}); err != nil {
		log.Fatal(err)
	}
	fmt.Println(<-heard)
	// Output: build.done 1f3a9c
}

func ExampleAgent_OpenBatch() {
	square := tasks.NewFunc("square", func(_ context.Context, n int) (int, error) { return n * n, nil })
	ctx := context.Background()
	a, err := agent.New(alone())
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
	batch, err := a.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 100) // at most 100 unfinished
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		defer batch.Seal()
		for n := range 1000 {
			t, err := square.Task(n)
			if err == nil {
				_, err = batch.Add(ctx, &t)
			}
			if err != nil {
				log.Print(err)
				return
			}
		}
	}()
	sum := 0
	for r := range batch.Results(ctx) { // as they end
		n, err := square.Result(&r)
		if err != nil {
			log.Printf("input %d: %v", r.Index, err)
		}
		sum += n
	}
	fmt.Println(sum)
	// Output: 332833500
}

func ExampleEvery() {
	cleanUp := tasks.NewFunc("clean-up", func(_ context.Context, olderThanDays int) (removed int, err error) {
		return 0, nil
	})

	ctx := context.Background()
	a, err := agent.New(alone()) // in a program: agent.EmbeddedConfig()
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Handle(cleanUp); err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(ctx)

	// The pool calls cleanUp(30) at 03:00 every night.
	first, err := agent.Every(ctx, a, "nightly", "0 3 * * *", cleanUp, 30, tasks.JobOptions{})
	if err != nil {
		log.Fatal(err)
	}

	// A program repeats the call at each start. An unchanged schedule keeps its id.
	second, err := agent.Every(ctx, a, "nightly", "0 3 * * *", cleanUp, 30, tasks.JobOptions{})
	fmt.Println(second == first, err)
	// Output: true <nil>
}

// A service lets its running tasks finish when it is told to stop.
func ExampleAgent_Stop() {
	ctx, interrupt := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)

	a, err := agent.New(alone()) // in a program: agent.EmbeddedConfig()
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}

	interrupt() // in place of ^C or SIGTERM
	select {
	case <-ctx.Done():
	case <-a.Done(): // scagent leave
	}

	stopCtx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	fmt.Println(a.Stop(stopCtx))
	// Output: <nil>
}

// A job with a key runs once, however often it is enqueued.
func Example_enqueue() {
	welcome := tasks.NewFunc("welcome", func(_ context.Context, user string) (string, error) { return "sent to " + user, nil })

	ctx := context.Background()
	a, err := agent.New(alone()) // in a program: agent.EmbeddedConfig()
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Handle(welcome); err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(ctx)

	for range 2 {
		job, err := welcome.Enqueue(ctx, a, "user 7", tasks.JobOptions{Key: "welcome/7"})
		if err != nil {
			log.Fatal(err)
		}

		result, err := job.Wait(ctx)
		fmt.Println(job.Duplicate, result, err)
	}
	// Output:
	// false sent to user 7 <nil>
	// true sent to user 7 <nil>
}

// One task runs on every worker that can run it.
func Example_submit() {
	version := tasks.NewFunc("version", func(context.Context, struct{}) (string, error) { return "1.4", nil })

	ctx := context.Background()
	a, err := agent.New(alone()) // in a program: agent.EmbeddedConfig()
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Handle(version); err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(ctx)

	task, err := version.Task(struct{}{}) // or a command: tasks.Task{Kind: tasks.Command, Argv: []string{"uptime"}}
	if err != nil {
		log.Fatal(err)
	}

	run, err := a.Submit(ctx, tasks.Submission{Task: task, Target: tasks.All(), Options: tasks.DefaultOptions()})
	if err != nil {
		log.Fatal(err)
	}
	for result := range run.Results(ctx) {
		fmt.Println(version.Result(&result))
	}
	// Output: 1.4 <nil>
}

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

func ExampleAgent_WatchMembers() {
	cfg := alone() // in a program: agent.EmbeddedConfig()
	cfg.Name = "n1"
	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}

	ctx := context.Background()
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(ctx)

	for c := range a.WatchMembers(ctx) {
		fmt.Println(c.Member.Name, c.Kind)
		break // a program would continue
	}
	// Output: n1 joined
}
