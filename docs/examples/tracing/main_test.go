package main

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
)

func TestSpansOfThreeNodesFormOneTrace(t *testing.T) {
	for name, tc := range map[string]struct {
		text   string
		status codes.Code
	}{"success": {"four words to read", codes.Unset}, "failure": {"", codes.Error}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				recorder := tracetest.NewSpanRecorder()
				tracer := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(recorder)).Tracer("test")
				c := agenttest.New(t, 3, func(_ int, cfg *agent.Config) { cfg.Propagate = inject }, func(i int, a *agent.Agent) {
					err := a.Use(spans(tracer))
					switch i {
					case 2:
						err = errors.Join(err, a.Handle(readingTime(a)))
					case 3:
						err = errors.Join(err, a.Handle(count))
					}
					if err != nil {
						t.Fatal(err)
					}
				})
				c.WaitMembers(t)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				_, err := request(ctx, c.Agent(1), tracer, tc.text)
				ended := recorder.Ended()
				if len(ended) != 3 || (err != nil) != (tc.status == codes.Error) {
					t.Fatalf("request = %v with %d spans, want 3", err, len(ended))
				}
				for i, name := range []string{"count", "reading-time"} {
					span, parent := ended[i], ended[i+1].SpanContext()
					if span.Name() != name || span.Status().Code != tc.status || !span.Parent().WithRemote(false).Equal(parent) {
						t.Errorf("span %s has status %v and parent %s; want %s, %v and %s",
							span.Name(), span.Status().Code, span.Parent().SpanID(), name, tc.status, parent.SpanID())
					}
				}
			})
		})
	}
}
