package server_test

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

// flushCounter is a response that counts the calls of Flush.
type flushCounter struct {
	*httptest.ResponseRecorder
	flushes int
}

func (c *flushCounter) Flush() { c.flushes++ }

func TestOnlyLargeOutputIsSentInBatches(t *testing.T) {
	const writes = 100

	for name, c := range map[string]struct {
		bytes       int
		least, most int // flushes
	}{
		"lines": {bytes: 80, least: writes, most: 2 * writes},
		"flood": {bytes: 32 << 10, least: 1, most: writes / 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := apitest.New(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
					for range writes {
						a.Stdout.Write(make([]byte, c.bytes))
						time.Sleep(200 * time.Microsecond)
					}
					return tasks.Outcome{}
				})

				r := httptest.NewRequest("POST", "/v1/tasks?follow=1", strings.NewReader(`{"task":{"kind":"command","argv":["x"]}}`))
				r.Header.Set("Content-Type", "application/json")
				w := &flushCounter{ResponseRecorder: httptest.NewRecorder()}
				server.NewHandler(b, server.Options{}).ServeHTTP(w, r)

				if w.flushes < c.least || w.flushes > c.most {
					t.Errorf("%d writes took %d flushes, want %d to %d; the answer is %.200q", writes, w.flushes, c.least, c.most, w.Body)
				}
			})
		})
	}
}
