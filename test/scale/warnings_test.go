//go:build integration && unix

package scale

import (
	"context"
	"log/slog"
	"sync"
)

// warnings counts the warnings and errors in the logs of all running agents.
type warnings struct {
	mu     sync.Mutex
	counts map[string]int // by message
}

func (w *warnings) add(message string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.counts == nil {
		w.counts = make(map[string]int)
	}
	w.counts[message]++
}

// take returns the counts since the last call.
func (w *warnings) take() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()

	counts := w.counts
	w.counts = nil
	return counts
}

// hostLog is the slog.Handler of one host. It drops what an agent logs after its crash.
type hostLog struct {
	warnings *warnings
	views    *views
	host     *host
}

func (l hostLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }
func (l hostLog) WithAttrs([]slog.Attr) slog.Handler               { return l }
func (l hostLog) WithGroup(string) slog.Handler                    { return l }

func (l hostLog) Handle(_ context.Context, r slog.Record) error {
	if l.views.runs(l.host) {
		l.warnings.add(r.Message)
	}
	return nil
}
