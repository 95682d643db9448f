package lazyfs

import (
	"log/slog"
	"testing"

	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/fallback"
)

func TestLackOfFUSEIsCounted(t *testing.T) {
	log := fallback.New(slog.New(slog.DiscardHandler))

	_, err := New(Config{Fallbacks: log}).Use(&execution.Attempt{}, "", nil)
	if got := log.Counts()["snapshot_no_fuse"]; got != 1 {
		t.Errorf("Use = %v, and counts %d fallbacks; want 1", err, got)
	}
}
