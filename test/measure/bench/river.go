package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

func init() {
	roles["river"] = func(in *json.Decoder, out *json.Encoder) error { return queueRole(in, out, openRiverQueue) }
}

// measureRiver runs one round on a new database server, which is gone before scagent's next turn.
func measureRiver(ctx context.Context, o jobOrder) (float64, error) {
	server, err := startPostgres(ctx)
	if err != nil {
		return 0, fmt.Errorf("start PostgreSQL: %w", err)
	}
	defer server.stop()

	// Each submitting goroutine can have a connection, with some to spare for fetching and completing jobs.
	o.Store = server.connString() + " pool_max_conns=40"
	return measureQueue(ctx, "river", o)
}

type riverArgs struct{}

func (riverArgs) Kind() string { return "noop" }

// riverQueue is a client of river that works its own jobs.
type riverQueue struct {
	pool   *pgxpool.Pool
	client *river.Client[pgx.Tx]
}

func openRiverQueue(ctx context.Context, connString string, ran func()) (jobQueue, error) {
	pool, err := pgxpool.New(ctx, connString)
	if err != nil {
		return nil, err
	}
	driver := riverpgxv5.New(pool)
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))

	migrator, err := rivermigrate.New(driver, &rivermigrate.Config{Logger: logger})
	if err != nil {
		return nil, err
	}
	if _, err := migrator.Migrate(ctx, rivermigrate.DirectionUp, nil); err != nil {
		return nil, fmt.Errorf("create the tables: %w", err)
	}

	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(context.Context, *river.Job[riverArgs]) error {
		ran()
		return nil
	}))

	client, err := river.NewClient(driver, &river.Config{
		Queues:  map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: jobSlots}},
		Workers: workers,
		Logger:  logger,

		// The default of 100 ms would limit 100 workers to 1,000 jobs per second.
		FetchCooldown: 5 * time.Millisecond,
		// Jobs that are inserted during the last cooldown send no notification, and would wait a second for the next poll.
		FetchPollInterval: 20 * time.Millisecond,
	})
	if err != nil {
		return nil, err
	}
	return &riverQueue{pool, client}, client.Start(ctx)
}

func (q *riverQueue) submit(ctx context.Context, n int) (err error) {
	if n == 1 {
		_, err = q.client.Insert(ctx, riverArgs{}, nil)
	} else {
		_, err = q.client.InsertManyFast(ctx, slices.Repeat([]river.InsertManyParams{{Args: riverArgs{}}}, n))
	}
	return err
}

func (q *riverQueue) completed(ctx context.Context) (n int, err error) {
	err = q.pool.QueryRow(ctx, "SELECT count(*) FROM river_job WHERE state = 'completed'").Scan(&n)
	return n, err
}

func (q *riverQueue) close() error {
	defer q.pool.Close()
	return q.client.Stop(context.Background())
}
