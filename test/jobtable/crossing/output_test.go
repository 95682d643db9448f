//go:build integration && unix

package crossing

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// source is a stream of a task: stdout, stderr, or the value of a function.
type source struct{ task, stream string }

// output has the lines of each source.
type output map[source][]string

func (o output) add(from source, text string) {
	o[from] = slices.AppendSeq(o[from], strings.Lines(text))
}

// reading is what a command has printed, sorted by source.
type reading struct {
	output output
	order  []string // the tasks on standard output, each time that another one begins
	stray  []string // lines of standard output that no task has written
}

var lineStart = regexp.MustCompile(`^(?:<(\d) (out|err) \d+ |"value (\d) )`)

func sourceOf(line string) (from source, found bool) {
	m := lineStart.FindStringSubmatch(line[:min(len(line), 20)])
	switch {
	case m == nil:
		return from, false
	case m[3] != "":
		return source{m[3], "value"}, true
	}
	return source{m[1], "std" + m[2]}, true
}

func (a answer) has(flag string) bool { return slices.Contains(a.args, flag) }

// read sorts the output of a command. With prefixed, each line must begin with the name of its worker.
func (a answer) read(prefixed bool) reading {
	r := reading{output: output{}}
	stdout, stderr := a.streams()

	for line := range strings.Lines(stdout) {
		from, text, found := attribute(line, prefixed)
		if !found || from.stream == "stderr" {
			r.stray = append(r.stray, line)
			continue
		}
		r.output.add(from, text)
		r.order = append(r.order, from.task)
	}
	r.order = slices.Compact(r.order)

	for line := range strings.Lines(noticeInLine.ReplaceAllString(stderr, "$1")) {
		if from, text, found := attribute(line, prefixed); found && from.stream == "stderr" {
			r.output.add(from, text)
		}
	}

	if a.has("-fold") {
		r.stray = slices.DeleteFunc(r.stray, foldHeading.MatchString)
	}
	return r
}

// noticeInLine matches a notice that has come between two writes of one line.
var noticeInLine = regexp.MustCompile(`scagent: (?:note|warning): n\d: the task restarted.*\n([.>])`)

var foldHeading = regexp.MustCompile(`^n[23]:\n$`)

func attribute(line string, prefixed bool) (from source, text string, found bool) {
	if !prefixed {
		from, found = sourceOf(line)
		return from, line, found
	}

	worker, text, _ := strings.Cut(line, ": ")
	from, found = sourceOf(text)
	return from, text, found && from.task == nameOnWorker(worker)
}

// notices returns the lines of standard error that scagent has written itself.
func (a answer) notices() string {
	var own strings.Builder
	for line := range strings.Lines(a.stderr) {
		if !strings.HasSuffix(line, ">\n") || strings.Contains(line, "scagent: ") {
			own.WriteString(line)
		}
	}
	return own.String()
}

// resultLine is a line of -json.
type resultLine struct {
	Stdout       string
	Stderr       string
	StdoutBase64 []byte `json:"stdout_base64"`
	StderrBase64 []byte `json:"stderr_base64"`
	Result       json.RawMessage
}

func (r resultLine) valueLine() string {
	if len(r.Result) == 0 || string(r.Result) == "null" {
		return ""
	}
	return string(r.Result) + "\n"
}

// eventLine is a line of -json-stream.
type eventLine struct {
	Type   string
	Index  int
	Stream string
	Data   []byte `json:"data_base64"`
	Result resultLine
}

// streams returns the output as a command without JSON prints it.
func (a answer) streams() (stdout, stderr string) {
	switch {
	case a.has("-json-stream"):
		return decodeEvents(a.stdout)
	case a.has("-json"):
		return decodeResults(a.stdout)
	case a.has("-tag"):
		return withoutTags(a.stdout), withoutTags(a.stderr)
	}
	return a.stdout, a.stderr
}

// withoutTags removes the input before each line. A line that has none becomes unrecognizable.
func withoutTags(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		tab := strings.LastIndexByte(line, '\t')
		if tab < 0 {
			b.WriteString("no tag: ")
		}
		b.WriteString(line[tab+1:])
	}
	return b.String()
}

func decodeResults(text string) (stdout, stderr string) {
	for line := range strings.Lines(text) {
		var r resultLine
		must(json.Unmarshal([]byte(line), &r))
		stdout += r.Stdout + string(r.StdoutBase64) + r.valueLine()
		stderr += r.Stderr + string(r.StderrBase64)
	}
	return stdout, stderr
}

func decodeEvents(text string) (stdout, stderr string) {
	open := map[int]map[string][]byte{} // by the index of the task, and the stream
	for line := range strings.Lines(text) {
		var e eventLine
		must(json.Unmarshal([]byte(line), &e))
		if open[e.Index] == nil {
			open[e.Index] = map[string][]byte{}
		}

		streams := open[e.Index]
		switch e.Type {
		case "output":
			streams[e.Stream] = append(streams[e.Stream], e.Data...)
		case "again":
			clear(streams)
		case "result":
			stdout += string(streams["stdout"]) + e.Result.valueLine()
			stderr += string(streams["stderr"])
			clear(streams)
		}
	}
	return stdout, stderr
}
