//go:build integration

package agent_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestInputsAreWithKeepersWhenIDIsReturned(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 6, func(t *testing.T, p *agentlab.KeptPool) {
		k := p.Keep("n3", "n4", "n5")
		laptop, input := agentlab.ClientOf(t, p.Cluster, 6), bytes.Repeat([]byte("input"), 100_000)
		hash, _, err := laptop.PutBlob(t.Context(), bytes.NewReader(input))
		if err != nil {
			t.Fatal(err)
		}
		hour := time.Hour.Seconds()
		task := api.TaskSpec{Kind: tasks.Command, Argv: []string{"cat"}, Stdin: &tasks.Content{Blob: hash}}
		if _, err := laptop.Submit(t.Context(), api.SubmitRequest{Task: task, Target: tasks.Target{N: 1, Where: "data.never == 1"}, Unmatched: true,
			Options: api.OptionsSpec{WaitWorkersSeconds: &hour}}); err != nil {
			t.Fatal(err)
		}
		p.SwitchOff(6)
		p.SwitchOff(p.Leader(k))
		time.Sleep(time.Duration(suite.Size(20, 1200)) * time.Second) // the longer time is above blob.Grace
		res, err := p.Agent(1).PoolBlob(t.Context(), hash)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Close()
		if got, err := io.ReadAll(res); err != nil || !bytes.Equal(got, input) {
			t.Errorf("the member pool serves %d bytes, %v; want %d", len(got), err, len(input))
		}
	})
}

func TestBrokenSubmissionLeavesNothingWithKeepers(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		for _, end := range []struct {
			name string
			host int
			do   func()
		}{{"the client fails", 1, func() {}}, {"the host is switched off", 4, func() { p.SwitchOff(4) }}} {
			c := agentlab.ClientOf(t, p.Cluster, end.host)
			hash, _, err := c.PutBlob(t.Context(), strings.NewReader(strings.Repeat(end.name, 20_000)))
			if err != nil {
				t.Fatal(err)
			}
			poolHas := func() bool {
				body, err := p.Agent(2).PoolBlob(t.Context(), hash)
				return err == nil && body.Close() == nil
			}
			_, err = c.HandOver(t.Context(), api.BatchRequest{}, func(send func(any) error) error {
				send(&api.BatchTask{TaskSpec: api.TaskSpec{Kind: tasks.Command, Argv: []string{"cat"}, Stdin: &tasks.Content{Blob: hash}}})
				for i := range 2000 { // enough for some to be on disk
					send(&api.BatchTask{TaskSpec: agentlab.NapTask(i)})
				}
				if time.Sleep(time.Second); !poolHas() {
					t.Errorf("%s: the submission has not reached the keepers", end.name)
				}
				end.do()
				return io.ErrUnexpectedEOF
			})
			if err == nil {
				t.Fatalf("%s: the submission was accepted", end.name)
			}
			time.Sleep(time.Minute)
			other := agentlab.ClientOf(t, p.Cluster, 2)
			runs, runsErr := other.Runs(t.Context(), 10)
			list, err := other.Tasks(t.Context(), client.Filter{})
			if len(runs) > 0 || len(list) > 0 || len(p.Started) > 0 || poolHas() || errors.Join(runsErr, err) != nil {
				t.Errorf("%s: %d runs, %d tasks, %d starts, the file: %v, errors: %v, %v; want nothing", end.name, len(runs), len(list), len(p.Started), poolHas(), runsErr, err)
			}
		}
	})
}

func TestForwardedBodyCannotNameFileOfKeeper(t *testing.T) {
	name := filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(name, []byte("#!/bin/sh\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		for task, want := range map[string]int{
			fmt.Sprintf(`{"type":"file","fileName":%q}`, name): http.StatusBadRequest,
			`{"kind":"function","name":"nap","args":[1]}`:      http.StatusOK,
		} {
			res, err := p.Agent(1).PostToPool("tasks?dry_run=1", `{"task":`+task+`}`)
			if err != nil {
				t.Fatal(err)
			}
			answer, _ := io.ReadAll(res.Body)
			if res.Body.Close(); res.StatusCode != want {
				t.Errorf("%s: %s %s; want %d", task, res.Status, answer, want)
			}
		}
	})
}
