package calls

import (
	"bytes"
	"encoding/json"
	"io"
	"sync"

	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// maxUnwrittenBytes is the size of the waiting lines from which awaitRoom blocks.
const maxUnwrittenBytes = 1 << 20

// output collects replies while earlier ones are written. So a single reply leaves at once, and many share a write.
type output struct {
	mu      sync.Mutex // guards the fields below; it is not held over a write
	changed sync.Cond
	lines   []byte
	started bool // the first line is known
	closed  bool

	said    sync.Map       // the topics of noticeOnce
	notices notice.Printer // only for the goroutine that reads the results
}

func newOutput() *output {
	o := &output{}
	o.changed.L = &o.mu
	o.notices.Write = func(n notice.Notice) { o.notice(n.Text) }
	return o
}

// put adds a reply, and never blocks. A result must be valid JSON. Replies wait for the line "ready", or for close.
func (o *output) put(r *reply) {
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	encoder.Encode(r)

	o.mu.Lock()
	defer o.mu.Unlock()

	if r.Ready != nil {
		o.lines = append(line.Bytes(), o.lines...)
		o.started = true
	} else {
		o.lines = append(o.lines, line.Bytes()...)
	}
	o.changed.Broadcast()
}

// notice adds a message for the user.
func (o *output) notice(text string) {
	if text != "" {
		o.put(&reply{Notice: printable.Text(text)})
	}
}

// noticeOnce is notice for the first text on a topic.
func (o *output) noticeOnce(topic, text string) {
	if _, said := o.said.LoadOrStore(topic, true); !said {
		o.notice(text)
	}
}

// awaitRoom waits while the caller is far behind with reading.
func (o *output) awaitRoom() {
	o.mu.Lock()
	defer o.mu.Unlock()

	for len(o.lines) >= maxUnwrittenBytes {
		o.changed.Wait()
	}
}

// close lets run return after the last line.
func (o *output) close() {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.closed = true
	o.changed.Broadcast()
}

// run writes the lines until close. It calls failed after each write that fails.
func (o *output) run(w io.Writer, failed func()) {
	for lines := o.take(); len(lines) > 0; lines = o.take() {
		if _, err := w.Write(lines); err != nil {
			failed()
		}
	}
}

// take waits for lines, and removes them. It returns none at the end.
func (o *output) take() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()

	for !o.closed && (!o.started || len(o.lines) == 0) {
		o.changed.Wait()
	}

	lines := o.lines
	o.lines = nil
	o.changed.Broadcast()
	return lines
}
