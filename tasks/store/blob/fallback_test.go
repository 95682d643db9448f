package blob

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks/observe/fallback"
)

func TestWholeBlobHasOneReason(t *testing.T) {
	spoilRanges := func(ending string, body []byte) {
		if ending == rangesPath {
			body[0] ^= 0x40
		}
	}

	for want, prepare := range map[string]func(*meteredLink){
		"":                     func(*meteredLink) {},
		"blob_fast_link":       func(l *meteredLink) { l.speed = 1e9 },
		"blob_not_described":   func(l *meteredLink) { l.isOld = true },
		"blob_assembly_failed": func(l *meteredLink) { l.alter = spoilRanges },
	} {
		inBubble(t, func(t *testing.T, l *meteredLink) {
			prepare(l)
			to := openWithChunks(t, t.TempDir())
			l.fetch(t, to, "a", noise(300_000))

			var lines strings.Builder
			log := fallback.New(slog.New(slog.NewTextHandler(&lines, &slog.HandlerOptions{Level: slog.LevelDebug})))
			to.SetFallbacks(log)
			l.fetch(t, to, "a", edited(noise(300_000), "new"))

			for reason, count := range log.Counts() {
				logged := strings.Count(lines.String(), "reason="+reason)
				if (count == 1) != (reason == want) || uint64(logged) != count {
					t.Errorf("%s is counted %d times and logged %d times; want only %q, once", reason, count, logged, want)
				}
			}
		})
	}
}
