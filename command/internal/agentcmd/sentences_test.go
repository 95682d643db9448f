package agentcmd

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks/observe/logs"
)

func narratorFor(b *strings.Builder) *slog.Logger {
	return logs.From(newNarrator(cmdmsg.Printer{Writer: func() io.Writer { return b }}))
}

func TestNarratorSpeaksInSentences(t *testing.T) {
	var b strings.Builder
	log := narratorFor(&b)

	log.Info("membership: started", "id", "01H", "boot", "m5")
	log.Debug("agent: a detail")
	log.Info("agent: this host can run tasks again")
	log.Warn("agent: can't read a file; hint: delete it", "file", "/a", "err", errors.New("it is\x1b damaged"))
	log.Info("worker: attempt ended", "name", "laptop", logs.Quoted("command", "make test"), "took", 2*time.Second, "reason", "ok", "exit", 0)
	log.Info("worker: attempt ended", "name", "laptop", "command", "false", "took", time.Second, "reason", "exit", "exit", 1, "owner", "dev@laptop")
	log.Info("worker: attempt ended", "name", "laptop", "command", "nosuch", "took", time.Second, "reason", "not_found", "exit", 127)
	log.Info("agent: a host was invited", "name", "nas", "only_token", false)
	log.Info("agent: a host was invited", "name", "nas", "only_token", true)

	want := `scagent: this host can run tasks again
scagent: warning: can't read a file (file /a): it is\x1b damaged
scagent: hint: delete it
scagent: ran "make test" for laptop in 2s
scagent: ran "false" for dev@laptop in 1s: exit status 1
scagent: couldn't start "nosuch" for laptop: not found
scagent: a host was invited (name nas)
scagent: a host was invited (name nas, only token)
`
	if b.String() != want {
		t.Errorf("the agent says:\n%s\nwant:\n%s", &b, want)
	}
}

func TestNarratorSaysOnceThatItOmitsTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b strings.Builder
		log := narratorFor(&b)

		for range 5000 {
			log.Info("worker: attempt ended", "command", "true", "reason", "ok")
			time.Sleep(time.Millisecond)
		}
		if lines, hints := strings.Count(b.String(), "\n"), strings.Count(b.String(), "hint:"); lines > 2*maxAnnouncements || hints != 1 {
			t.Errorf("5,000 tasks in 5 s got %d lines, with %d hints", lines, hints)
		}

		log.Info("worker: attempt ended", "command", "false", "reason", "exit", "exit", 1)
		log.Info("worker: attempt ended", "command", "false", "reason", "exit", "exit", 2)
		if !strings.Contains(b.String(), "exit status 2") {
			t.Errorf("the successes hide a failure:\n%s", &b)
		}
	})
}

func TestChosenLogReplacesSentences(t *testing.T) {
	for args, want := range map[string]bool{"": true, "-log-level INFO": false, "-log-format text": false} {
		o, err := ParseAgent(strings.Fields(args), cmdtest.Getenv())
		if err != nil || o.speaksSentences() != want {
			t.Errorf("with %q, speaksSentences isn't %v (%v)", args, want, err)
		}
	}
}
