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

	similar := noise(300_000)
	unrelated := noise(300_001)
	tooLarge := noise(1_000_000)

	for want, c := range map[string]struct {
		earlier []byte // the blob that the host has sent before
		prepare func(*meteredLink)
	}{
		"":                      {earlier: similar},
		"blob_no_base":          {earlier: tooLarge},
		"blob_little_in_common": {earlier: unrelated},
		"blob_fast_link":        {earlier: similar, prepare: func(l *meteredLink) { l.speed = 1e9 }},
		"blob_not_described":    {earlier: similar, prepare: func(l *meteredLink) { l.isOld = true }},
		"blob_assembly_failed":  {earlier: similar, prepare: func(l *meteredLink) { l.alter = spoilRanges }},
	} {
		inBubble(t, func(t *testing.T, l *meteredLink) {
			if c.prepare != nil {
				c.prepare(l)
			}

			to := openWithChunks(t, t.TempDir())
			l.fetch(t, to, "a", c.earlier)

			var lines strings.Builder
			log := fallback.New(slog.New(slog.NewTextHandler(&lines, &slog.HandlerOptions{Level: slog.LevelDebug})))
			to.fallbacks = log
			l.fetch(t, to, "a", edited(similar, "new"))

			for reason, count := range log.Counts() {
				logged := strings.Count(lines.String(), "reason="+reason)
				if (count == 1) != (reason == want) || uint64(logged) != count {
					t.Errorf("%s is counted %d times and logged %d times; want only %q, once", reason, count, logged, want)
				}
			}
		})
	}
}
