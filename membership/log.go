package membership

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"strings"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Limits on logged lines from memberlist.
const (
	gossipLogRate  = 20 // per second
	gossipLogBurst = 100
)

// gossipLog forwards memberlist's log. Its lines quote remote input, so they are escaped and rate-limited.
type gossipLog struct {
	logger *slog.Logger
	limit  *rate.Limiter
	missed int // lines dropped since the last logged one; memberlist's log.Logger serializes Write
}

func newGossipLog(to *log.Logger) *log.Logger {
	return log.New(&gossipLog{logger: logs.From(to), limit: rate.NewLimiter(gossipLogRate, gossipLogBurst)}, "", 0)
}

// gossipLevels maps the levels of memberlist to those of this log. An error of memberlist concerns
// one peer or packet and needs no operator.
var gossipLevels = map[string]slog.Level{
	"[DEBUG]": slog.LevelDebug,
	"[INFO]":  slog.LevelInfo,
	"[WARN]":  slog.LevelWarn,
	"[ERR]":   slog.LevelWarn,
	"[ERROR]": slog.LevelWarn,
}

// cutGossipLevel returns the level of a line of memberlist, and the text after it.
func cutGossipLevel(line string) (slog.Level, string) {
	for tag, level := range gossipLevels {
		if text, ok := strings.CutPrefix(line, tag); ok {
			return level, strings.TrimSpace(text)
		}
	}
	return slog.LevelInfo, line
}

// Write logs one line of memberlist, such as "[WARN] memberlist: text".
func (g *gossipLog) Write(line []byte) (int, error) {
	level, text := cutGossipLevel(strings.TrimSpace(string(line)))

	// Demote two kinds of line. A wrong label means another cluster or version, which is counted
	// and reported elsewhere. Blocked UDP is logged once per member in udp.go.
	if strings.Contains(text, guard.ReasonLabel.Error()) || strings.Contains(text, "over TCP but UDP probes failed") {
		level = slog.LevelDebug
	}

	if !g.limit.Allow() {
		g.missed++
		return len(line), nil
	}
	if g.missed > 0 {
		g.logger.Warn("membership: dropped some gossip log lines", "lines", g.missed)
		g.missed = 0
	}

	g.logger.Log(context.Background(), level, "membership: gossip", quoted("text", strings.TrimPrefix(text, "memberlist: ")))
	return len(line), nil
}

// maxQuoted is the number of characters that quote and quoted keep.
const maxQuoted = 500

// quote quotes the beginning of s, and escapes the characters that could disturb a terminal or forge a log line.
func quote(s string) string { return fmt.Sprintf("%.*q", maxQuoted, s) }

// quoted returns a log attribute with the beginning of s, quoted and escaped for safe display.
func quoted(key, s string) slog.Attr { return logs.Quoted(key, fmt.Sprintf("%.*s", maxQuoted, s)) }

// logFailure logs a member's failure. It logs only once, while the view still lists the member as
// present.
func (p *Pool) logFailure(m *Member) {
	if m.Status != Failed {
		return
	}
	if before := p.view.get(m.ID); before != nil && before.Status.Present() {
		p.log.Info("membership: member failed", "id", m.ID, quoted("name", m.Name))
	}
}
