package calls

import (
	"bytes"
	"encoding/json"
	"io"
	"sync"

	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// maxUnwrittenBytes is how much output may be buffered before awaitRoom blocks.
const maxUnwrittenBytes = 1 << 20

// output buffers replies for standard output. A lone reply is written at once, and replies that are
// added during a write are combined into the next one.
type output struct {
	mu      sync.Mutex // guards the fields below; not held during a write
	changed sync.Cond
	lines   []byte
	started bool // the "ready" line has been added
	closed  bool

	said    sync.Map       // the topics that noticeOnce has seen
	notices notice.Printer // only for the goroutine that reads the results
}

func newOutput() *output {
	o := &output{}
	o.changed.L = &o.mu
	o.notices.Write = func(n notice.Notice) { o.notice(n.Text) }
	return o
}

// put queues a reply without blocking. r.Result must be valid JSON. The "ready" reply goes first,
// so nothing is written until it is queued or close is called.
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

// noticeOnce queues a message for the user, unless one with the same topic was queued before.
func (o *output) noticeOnce(topic, text string) {
	if _, said := o.said.LoadOrStore(topic, true); !said {
		o.notice(text)
	}
}

// awaitRoom blocks while maxUnwrittenBytes or more are waiting to be written.
func (o *output) awaitRoom() {
	o.mu.Lock()
	defer o.mu.Unlock()

	for len(o.lines) >= maxUnwrittenBytes {
		o.changed.Wait()
	}
}

// close tells run to return once it has written the remaining lines.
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

// take waits until there are lines to write, then removes and returns them. After close, it returns
// nothing once the buffer is empty.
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
