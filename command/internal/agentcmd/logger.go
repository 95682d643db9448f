package agentcmd

import (
	"cmp"
	"encoding/json"
	"io"
	"log"
	"strings"
	"time"

	"github.com/hashicorp/logutils"

	"github.com/scagent/scagent/tasks/observe/logs"
)

// logLevels are the levels of log messages, the least important first.
var logLevels = []logutils.LogLevel{"TRACE", "DEBUG", "INFO", "WARN", "ERR"}

// NewLogger returns a logger that drops messages below a level, and the filter whose level can
// be changed.
func NewLogger(w io.Writer, level string) (*log.Logger, *logutils.LevelFilter) {
	filter := &logutils.LevelFilter{Levels: logLevels, MinLevel: logutils.LogLevel(level), Writer: w}
	return log.New(filter, "", log.LstdFlags|log.LUTC), filter
}

// newAgentLogger returns a logger with the -log-level and -log-format in o, and the filter through
// which the level can be changed.
func newAgentLogger(w io.Writer, o *Options) (*log.Logger, *logutils.LevelFilter) {
	text, filter := NewLogger(w, o.logLevel)

	switch o.logFormat {
	case "json":
		return logs.New(newFormatter(w, filter, jsonLine)), filter
	case "journald":
		return logs.New(newFormatter(w, filter, journalLine)), filter
	}
	return text, filter
}

// formatter writes log entries in the json or journald format.
type formatter struct {
	out    *log.Logger // serializes the writes
	filter *logutils.LevelFilter
	format func(logs.Entry) string
}

func newFormatter(w io.Writer, filter *logutils.LevelFilter, format func(logs.Entry) string) formatter {
	return formatter{out: log.New(w, "", 0), filter: filter, format: format}
}

func (f formatter) Enabled(l logs.Level) bool { return l.Passes(f.filter) }

func (f formatter) Write(e logs.Entry) error { return f.out.Output(0, f.format(e)) }

// jsonLine returns an entry as a JSON object, whose values are strings.
func jsonLine(e logs.Entry) string {
	pkg, event := cutPackage(e.Message)

	object := jsonObject{keys: map[string]bool{}}
	object.add("time", time.Now().UTC().Format("2006-01-02T15:04:05.000Z"))
	object.add("level", string(cmp.Or(e.Level, logs.Info)))
	object.add("package", pkg)
	object.add("event", event)

	for _, f := range e.Fields {
		object.add(f.Key, f.Value)
	}
	return "{" + strings.Join(object.pairs, ",") + "}"
}

// cutPackage splits a log message of the form "package: event". pkg is empty if there is no such
// prefix, as in some messages from libraries.
func cutPackage(message string) (pkg, event string) {
	pkg, event, found := strings.Cut(message, ": ")
	if !found || strings.Contains(pkg, " ") {
		return "", message
	}
	return pkg, event
}

// jsonObject builds a JSON object whose keys stay in the order in which they were added.
type jsonObject struct {
	pairs []string
	keys  map[string]bool
}

// add appends a key and its value. If the key is already taken, underscores are appended to it.
func (o *jsonObject) add(key, value string) {
	for o.keys[key] {
		key += "_"
	}
	o.keys[key] = true

	k, _ := json.Marshal(key) // a string always encodes
	v, _ := json.Marshal(value)
	o.pairs = append(o.pairs, string(k)+":"+string(v))
}

// priorities maps log levels to the syslog priority prefixes described in sd-daemon(3).
var priorities = map[logs.Level]string{logs.Debug: "<7>", logs.Info: "<6>", logs.Warn: "<4>", logs.Err: "<3>"}

// journalLine returns an entry as systemd reads it from standard error: each of its lines begins
// with the priority. The journal adds the time.
func journalLine(e logs.Entry) string {
	priority := priorities[cmp.Or(e.Level, logs.Info)]
	return priority + strings.ReplaceAll(e.Text(), "\n", "\n"+priority)
}
