// Tracing shows one OpenTelemetry trace across a job and the call that it makes. It prints its spans as JSON.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/stdout/stdouttrace"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

// inject is for Config.Propagate. It writes the current span into the metadata of each call and job.
func inject(ctx context.Context, metadata map[string]string) {
	propagation.TraceContext{}.Inject(ctx, propagation.MapCarrier(metadata))
}

// spans is for Agent.Use. It makes each attempt a child of the caller's span.
func spans(tracer trace.Tracer) tasks.Middleware {
	return func(ctx context.Context, next func(context.Context) error) error {
		info := tasks.FromContext(ctx)
		ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier(tasks.Metadata(ctx)))
		ctx, span := tracer.Start(ctx, info.Function, trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(
			attribute.Stringer("scagent.task", info.Task),
			attribute.Int("scagent.attempt", int(info.Attempt)),
			attribute.String("scagent.node", info.Node),
		))
		defer span.End()
		err := next(ctx)
		if err != nil {
			span.SetStatus(codes.Error, err.Error())
		}
		return err
	}
}

var count = tasks.NewFunc("count", func(_ context.Context, text string) (int, error) {
	if text == "" {
		return 0, errors.New("the text is empty")
	}
	return len(strings.Fields(text)), nil
})

// readingTime returns the function that estimates the seconds to read a text. It calls count through a.
func readingTime(a *agent.Agent) tasks.Func[string, float64] {
	return tasks.NewFunc("reading-time", func(ctx context.Context, text string) (float64, error) {
		words, err := count.Call(ctx, a, tasks.Any(), text)
		return float64(words) / 4, err
	})
}

// request stands for a traced request to a service.
func request(ctx context.Context, a *agent.Agent, tracer trace.Tracer, text string) (float64, error) {
	ctx, span := tracer.Start(ctx, "request")
	defer span.End()
	job, err := readingTime(a).Enqueue(ctx, a, text, tasks.JobOptions{})
	if err != nil {
		return 0, err
	}
	return job.Wait(ctx)
}

func main() {
	exporter, err := stdouttrace.New()
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter))
	defer provider.Shutdown(context.Background())
	tracer := provider.Tracer("example")

	cfg := agent.EmbeddedConfig()
	cfg.Temporary, cfg.Multicast, cfg.Bind, cfg.Cluster = true, false, "127.0.0.1:0", "tracing"
	cfg.Slots = 2 // reading-time holds one while it waits for count
	cfg.Propagate = inject
	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(a.Use(spans(tracer)), a.Handle(count, readingTime(a)), a.Start(ctx)); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(context.Background())
	seconds, err := request(ctx, a, tracer, "one trace with three spans")
	log.Println(seconds, err)
}
