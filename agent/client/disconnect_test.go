package client

import (
	"bufio"
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
)

func TestBatchFailsIfAgentDiesBeforeItsAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ForHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			bufio.NewReader(r.Body).ReadString('\n')
			conn, _, _ := http.NewResponseController(w).Hijack()
			conn.Close()
		}))
		defer c.Close()

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		if _, err := c.OpenBatch(ctx, api.BatchRequest{}); err == nil || ctx.Err() != nil {
			t.Errorf("OpenBatch = %v, want an error at once", err)
		}
	})
}
