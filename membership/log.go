package membership

import (
	"cmp"
	"fmt"
	"log"
	"regexp"
	"strings"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/membership/internal/guard"
)

// Limits on logged lines from memberlist.
const (
	gossipLogRate  = 20 // per second
	gossipLogBurst = 100
)

// gossipLog forwards memberlist's log. Its lines quote remote input, so they are escaped and rate-limited.
type gossipLog struct {
	logger *log.Logger
	limit  *rate.Limiter
	missed int // lines dropped since the last logged one; memberlist's log.Logger serializes Write
}

func newGossipLog(to *log.Logger) *log.Logger {
	return log.New(&gossipLog{logger: to, limit: rate.NewLimiter(gossipLogRate, gossipLogBurst)}, "", 0)
}

// logLevel matches the level at the beginning of a line.
var logLevel = regexp.MustCompile(`^\[(DEBUG|INFO|WARN|ERR|ERROR)\]`)

// Write logs one line of memberlist, such as "[WARN] memberlist: text".
func (g *gossipLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	level := logLevel.FindString(text)
	text = strings.TrimSpace(text[len(level):])
	level = cmp.Or(level, "[INFO]")
	if level == "[ERR]" || level == "[ERROR]" {
		level = "[WARN]" // concerns one peer or packet and needs no operator
	}

	// The first text concerns other clusters and versions, which are counted and reported elsewhere.
	// The second one is logged once per member, see udp.go.
	if strings.Contains(text, guard.ReasonLabel.Error()) || strings.Contains(text, "over TCP but UDP probes failed") {
		level = "[DEBUG]"
	}

	if !g.limit.Allow() {
		g.missed++
		return len(line), nil
	}
	if g.missed > 0 {
		g.logger.Printf("[WARN] membership: lines of the gossip log dropped: lines=%d", g.missed)
		g.missed = 0
	}

	g.logger.Printf("%s membership: gossip: text=%s", level, quote(strings.TrimPrefix(text, "memberlist: ")))
	return len(line), nil
}

// quote quotes the first 500 characters of s, and escapes those that could disturb a terminal or forge a log line.
func quote(s string) string { return fmt.Sprintf("%.500q", s) }
