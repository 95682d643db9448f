package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"path/filepath"
	"runtime"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

// failoverTasks is the number of tasks in the job. Its worker has two slots, so it takes three rounds.
const failoverTasks = 6

// failover is the last section of the tour, in which a job survives the loss of the keepers' leader.
// Keepers need a secret, so it uses a second pool. Call killLeader and then awaitJob.
type failover struct {
	demo *demo
	pool *pool
	job  tasks.ID
}

func newFailover(d *demo) *failover {
	return &failover{demo: d, pool: &pool{
		dir:     filepath.Join(d.dir, "kept"),
		cluster: d.pool.cluster + "-kept",
		logger:  log.New(io.Discard, "", 0), // warnings about the killed host are expected
	}}
}

// failoverCommands returns the commands that wait for the workers, choose the keepers and submit the
// job. The job runs on w3, because a task on the killed host would restart only after 30 seconds.
func failoverCommands(goos string) (ready, choose, submit command) {
	pick := chooser(goos)
	ready = command{line: `scagent submit -expect 3 -all ` + pick(`-- true`, `-shell rem`)}
	choose = command{line: `scagent keep w1 w2 w3`, want: `(?s).*w1 +leader.*`}
	submit = command{
		line: fmt.Sprintf(`scagent map -detach -on w3 -array 1-%d -shell '%s echo task {} done'`,
			failoverTasks, pick(`sleep 0.2;`, `ping -n 2 127.0.0.1 >nul&`)),
		want: `\w+`,
	}
	return ready, choose, submit
}

// killLeader starts the pool and a job, and kills the leader once the job is under way.
func (f *failover) killLeader(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	d := f.demo
	d.say("Keepers are hosts that store background jobs, and their leader hands out the tasks.")
	d.say("The demo starts a second pool for this part, in which it kills a host.")

	if err := f.pool.startAll(ctx); err != nil {
		return err
	}

	ready, choose, submit := failoverCommands(runtime.GOOS)
	if _, err := d.execute(ctx, f.pool, ready, hidden); err != nil {
		return err
	}
	if _, err := d.execute(ctx, f.pool, choose, shown); err != nil {
		return err
	}
	id, err := d.execute(ctx, f.pool, submit, shown)
	if err != nil {
		return err
	}
	if f.job, err = tasks.ParseID(id); err != nil {
		return err
	}

	done, err := f.awaitProgress(ctx)
	if err != nil {
		return err
	}

	// To the other hosts this is a crash: Close neither leaves the pool nor hands over the lead. It
	// also deletes the state of a temporary agent.
	f.pool.agents[1].Close()
	d.say("With %d of %d tasks done, the demo kills the agent on w1, the leader, and deletes its data.", done, failoverTasks)
	return nil
}

// awaitProgress waits until a task of the job has ended, and returns how many have succeeded.
func (f *failover) awaitProgress(ctx context.Context) (int, error) {
	cl, err := f.pool.client()
	if err != nil {
		return 0, err
	}
	defer cl.Close()

	var job api.RunOverview
	if !wake.Until(ctx, 20*time.Millisecond, timeout, func() bool {
		job, err = cl.Run(ctx, f.job)
		return err != nil || job.Done > 0 || job.FinishedAt != nil
	}) {
		return 0, errors.New("none of the job's tasks finished")
	}
	return job.Done, err
}

// awaitJob shows that every task finished under a new leader.
func (f *failover) awaitJob(ctx context.Context) error {
	d := f.demo
	attach := command{line: "scagent attach -k " + f.job.String(), want: "task 1 done"}
	for i := 2; i <= failoverTasks; i++ {
		attach.want += fmt.Sprintf(`\ntask %d done`, i)
	}

	if _, err := d.execute(ctx, f.pool, command{line: "scagent wait " + f.job.String()}, hidden); err != nil {
		return err
	}
	if _, err := d.execute(ctx, f.pool, attach, shown); err != nil {
		return err
	}

	leader, err := f.newLeader(ctx)
	if err != nil {
		return err
	}
	d.say("%s took over as leader, and all %d tasks finished.", leader, failoverTasks)
	return nil
}

// newLeader returns the name of the keeper that has replaced w1.
func (f *failover) newLeader(ctx context.Context) (name string, _ error) {
	w2 := f.pool.agents[2]
	if !wake.Until(ctx, 20*time.Millisecond, timeout, func() bool {
		for _, k := range w2.Keepers(ctx).Keepers {
			if k.State == api.KeeperLeader && k.Name != "w1" {
				name = k.Name
			}
		}
		return name != ""
	}) {
		return "", errors.New("no keeper took over as leader")
	}
	return name, nil
}
