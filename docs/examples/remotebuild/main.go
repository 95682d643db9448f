// Remotebuild builds a project on a worker of the pool, and fetches the results. After a failure it sends the corrected
// project as a retry of the same job. README.md shows its use.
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
	"os/signal"
	"syscall"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// build describes the work.
type build struct {
	dir     string // the project
	setup   string // a line that installs its dependencies
	command []string
	out     string // a pattern of the results

	terminal io.Writer
	again    func() bool // asks the user whether to retry
}

func (b *build) run(ctx context.Context, jobs agent.Jobs) error {
	project := []agent.File{{Path: b.dir, Name: "."}}
	job, err := jobs.Submit(ctx, agent.JobSpec{
		Task:    tasks.Task{Argv: b.command, Setup: &tasks.Setup{Line: b.setup}, Outputs: []string{b.out}},
		Files:   project,
		Exclude: []string{".git", "node_modules", b.out},
	})
	if err != nil {
		return err
	}
	fmt.Fprintln(b.terminal, "job", job.Run)

	for {
		err := b.follow(ctx, jobs, job.Run)
		if err == nil {
			return b.fetch(ctx, jobs, job.Run)
		}
		if !errors.Is(err, agent.ErrJobFailed) {
			return err
		}

		fmt.Fprintf(b.terminal, "%v\ncorrect the project, and press Enter\n", err)
		if wanted := b.again(); !wanted {
			return err
		}
		if err := jobs.Retry(ctx, job.Run, agent.RetrySpec{Files: project}); err != nil {
			return err
		}
	}
}

// follow prints the output of a job, and waits for its end.
func (b *build) follow(ctx context.Context, jobs agent.Jobs, id tasks.ID) error {
	if err := jobs.Output(ctx, id, b.terminal, b.terminal); err != nil {
		fmt.Fprintln(b.terminal, "the output is incomplete:", err)
	}

	_, err := jobs.Wait(ctx, id)
	return err
}

// fetch writes the results into the project.
func (b *build) fetch(ctx context.Context, jobs agent.Jobs, id tasks.ID) error {
	paths, err := jobs.Fetch(ctx, id, b.dir)
	if err != nil {
		return err
	}

	for _, path := range paths {
		fmt.Fprintln(b.terminal, "fetched", path)
	}
	return jobs.DropFiles(ctx, id)
}

// runInPool joins the pool for the time of the build.
func (b *build) runInPool(ctx context.Context, cfg agent.Config) error {
	a, err := agent.New(cfg)
	if err != nil {
		return err
	}
	if err := a.Start(ctx); err != nil {
		return err
	}
	defer a.Stop(context.Background()) // a signal may have cancelled ctx

	// An agent that is alone knows of no keepers.
	if err := a.AwaitMembers(ctx, 2); err != nil {
		return err
	}
	return b.run(ctx, a.Jobs())
}

// awaitEnter reports whether the user presses Enter before ctx or the input ends.
func awaitEnter(ctx context.Context) bool {
	pressed := make(chan bool, 1)
	go func() { pressed <- input.Scan() }()

	select {
	case ok := <-pressed:
		return ok
	case <-ctx.Done():
		return false
	}
}

var input = bufio.NewScanner(os.Stdin)

func main() {
	cfg := agent.EmbeddedConfig()
	cfg.Roles = []membership.Role{membership.RoleMaster}
	flag.StringVar(&cfg.SecretFile, "secret-file", "", "`FILE` with the secret of the pool (default: this user's)")
	flag.Func("join", "`ADDR` of a member, for networks without multicast", func(addr string) error {
		cfg.Join = append(cfg.Join, addr)
		return nil
	})

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	b := &build{terminal: os.Stdout, again: func() bool { return awaitEnter(ctx) }}
	flag.StringVar(&b.dir, "dir", ".", "`DIR` of the project")
	flag.StringVar(&b.setup, "setup", "npm ci", "shell `LINE` that installs its dependencies")
	flag.StringVar(&b.out, "out", "dist", "`GLOB` of the results")
	flag.Parse()

	b.command = flag.Args()
	if len(b.command) == 0 {
		log.Fatal("the command is missing; want one such as: remotebuild npm run build")
	}
	if err := b.runInPool(ctx, cfg); err != nil {
		log.Fatal(err)
	}
}
