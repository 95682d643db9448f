package agentcmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/logutils"

	"github.com/scagent/scagent/agent/logline"
	"github.com/scagent/scagent/membership/wake"
)

// logLevels are the levels of log messages, the least important first.
var logLevels = []logutils.LogLevel{"TRACE", "DEBUG", "INFO", "WARN", "ERR"}

// NewLogger returns a logger that drops messages below a level, and the filter whose level can
// be changed.
func NewLogger(w io.Writer, level string) (*log.Logger, *logutils.LevelFilter) {
	filter := &logutils.LevelFilter{Levels: logLevels, MinLevel: logutils.LogLevel(level), Writer: w}
	return log.New(filter, "", log.LstdFlags|log.LUTC), filter
}

// newAgentLogger is NewLogger with the level and the format of an agent's options.
func newAgentLogger(w io.Writer, o *Options) (*log.Logger, *logutils.LevelFilter) {
	format := map[string]func(line string) []byte{"json": jsonLine, "journald": journalLine}[o.logFormat]
	if format == nil {
		return NewLogger(w, o.logLevel)
	}
	logger, filter := NewLogger(formatter{w, format}, o.logLevel)
	logger.SetFlags(0) // without the time, which the format or the journal adds
	return logger, filter
}

// formatter writes each message of a log.Logger in another format.
type formatter struct {
	w      io.Writer
	format func(line string) []byte
}

func (f formatter) Write(p []byte) (int, error) {
	if _, err := f.w.Write(append(f.format(strings.TrimSuffix(string(p), "\n")), '\n')); err != nil {
		return 0, err
	}
	return len(p), nil
}

// jsonLine returns a message as a JSON object, whose values are strings. A field with the name of
// a part of the message, or of an earlier field, gets an underscore behind its name.
func jsonLine(line string) []byte {
	level, text := logline.CutLevel(line)
	pkg, event, fields := logline.Parse(text)
	var pairs []string
	seen := map[string]bool{}
	add := func(key, value string) {
		for seen[key] {
			key += "_"
		}
		seen[key] = true
		k, _ := json.Marshal(key) // a string never fails
		v, _ := json.Marshal(value)
		pairs = append(pairs, string(k)+":"+string(v))
	}
	add("time", time.Now().UTC().Format("2006-01-02T15:04:05.000Z"))
	add("level", cmp.Or(level, "INFO"))
	add("package", pkg)
	add("event", event)
	for _, f := range fields {
		add(f.Key, f.Value.String())
	}
	return []byte("{" + strings.Join(pairs, ",") + "}")
}

// priorities are the numbers of syslog, see sd-daemon(3).
var priorities = map[string]string{"TRACE": "<7>", "DEBUG": "<7>", "INFO": "<6>", "WARN": "<4>", "ERR": "<3>"}

// journalLine returns a message as systemd reads it from standard error: each of its lines begins
// with the priority.
func journalLine(line string) []byte {
	level, text := logline.CutLevel(line)
	p := priorities[level]
	if p == "" {
		p, text = priorities["INFO"], line
	}
	return []byte(p + strings.ReplaceAll(text, "\n", "\n"+p))
}

const (
	// lossyBytes limits the text that waits for a reader.
	lossyBytes = 256 << 10
	// lossyCloseTimeout is how long close waits for a reader.
	lossyCloseTimeout = time.Second
)

// lossy writes to a reader that may have stopped, such as a terminal after ^S or a paused pager.
// Write never blocks. Lines above the limit are dropped, and a line in their place counts them.
type lossy struct {
	w       io.Writer
	ended   chan struct{} // closed when run returns
	changed wake.Signal

	mu      sync.Mutex // guards the fields below; not held over I/O
	text    []byte
	dropped int // lines after text
	closed  bool
}

func newLossy(w io.Writer) *lossy {
	l := &lossy{w: w, ended: make(chan struct{}), changed: wake.New()}
	go l.run()
	return l
}

// Write queues or drops whole lines. It never fails.
func (l *lossy) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dropped == 0 && len(l.text)+len(p) <= lossyBytes {
		l.text = append(l.text, p...)
	} else {
		l.dropped += max(1, bytes.Count(p, []byte("\n")))
	}
	l.changed.Send()
	return len(p), nil
}

func (l *lossy) run() {
	defer close(l.ended)
	for closed := false; !closed; {
		<-l.changed
		l.mu.Lock()
		text, dropped := l.text, l.dropped
		l.text, l.dropped, closed = nil, 0, l.closed
		l.mu.Unlock()
		if dropped > 0 {
			text = fmt.Appendf(text, "%s [WARN] agent: lines of this log were dropped, as nobody read it: lines=%d\n", time.Now().UTC().Format("2006/01/02 15:04:05"), dropped)
		}
		l.w.Write(text) // an error means that the reader is gone
	}
}

// close writes the queued lines, and gives up after lossyCloseTimeout.
func (l *lossy) close() {
	l.mu.Lock()
	l.closed = true
	l.changed.Send()
	l.mu.Unlock()
	select {
	case <-l.ended:
	case <-time.After(lossyCloseTimeout):
	}
}
