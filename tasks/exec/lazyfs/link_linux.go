package lazyfs

import (
	"encoding/json"
	"errors"
	"net"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/store/catalog"
)

// maxMessageBytes is large enough for a message that lists maxAhead contents.
const maxMessageBytes = 64 << 10

type requestKind string

// The agent makes the first three requests, and the server the others.
const (
	askMount  requestKind = "mount" // the answer carries a copy of the mount
	askPing   requestKind = "ping"
	askForget requestKind = "forget" // make the kernel forget the missing entries

	askContent requestKind = "content" // the answer contains the Path; a task's thread gets an error only once it is dying
	askAhead   requestKind = "ahead"
	askMissed  requestKind = "missed" // Thread looked for Path and didn't find it
	askKill    requestKind = "kill"   // a read failed in the server; answered once the reading process is dying
)

// message is a request, or the answer to one if Kind is empty.
type message struct {
	ID   uint64
	Kind requestKind `json:",omitempty"`

	Thread   int              `json:",omitempty"` // the thread that is waiting, or 0
	Contents []catalog.Packed `json:",omitempty"`
	Path     string           `json:",omitempty"`
	Failure  string           `json:",omitempty"`
	NoFUSE   bool             `json:",omitempty"` // the mount failed because the host lacks FUSE
	AskAgain bool             `json:",omitempty"` // the kernel must not remember a missing entry

	file *os.File
}

// link is one end of the socket between the agent and a server. It is safe for concurrent use.
type link struct {
	conn *net.UnixConn
	done chan struct{} // closed when the other end has gone

	mu      sync.Mutex
	lastID  uint64
	waiting map[uint64]chan *message
}

// newLink returns a link on socket, and takes ownership of the socket.
func newLink(socket *os.File) (*link, error) {
	defer socket.Close()

	conn, err := net.FileConn(socket)
	if err != nil {
		return nil, err
	}
	return &link{conn: conn.(*net.UnixConn), done: make(chan struct{}), waiting: map[uint64]chan *message{}}, nil
}

// serve reads messages until the link ends. It answers each request on a goroutine of its own.
func (l *link) serve(answer func(*message) message) {
	defer close(l.done)

	body := make([]byte, maxMessageBytes)
	control := make([]byte, unix.CmsgSpace(4))
	for {
		n, controlBytes, _, _, err := l.conn.ReadMsgUnix(body, control)
		m := &message{}
		if err != nil || json.Unmarshal(body[:n], m) != nil {
			return
		}
		m.file = fileIn(control[:controlBytes])

		if m.Kind == "" {
			l.deliver(m)
			continue
		}

		go func() {
			reply := answer(m)
			reply.ID = m.ID
			l.send(&reply) // an error ends the link
		}()
	}
}

func (l *link) deliver(answer *message) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if to := l.waiting[answer.ID]; to != nil {
		delete(l.waiting, answer.ID)
		to <- answer
	}
}

// send writes m to the socket, together with its file, if any. It closes that file.
func (l *link) send(m *message) error {
	body, err := json.Marshal(m)
	if err != nil {
		return err
	}

	var rights []byte
	if m.file != nil {
		defer m.file.Close()
		rights = unix.UnixRights(int(m.file.Fd()))
	}

	if _, _, err = l.conn.WriteMsgUnix(body, rights, nil); err != nil {
		l.conn.Close()
	}
	return err
}

// call makes a request. An answer with a Failure is also returned as an error.
func (l *link) call(request message) (*message, error) {
	answered := make(chan *message, 1)

	l.mu.Lock()
	l.lastID++
	request.ID = l.lastID
	l.waiting[request.ID] = answered
	l.mu.Unlock()

	if err := l.send(&request); err != nil {
		return &message{}, errServerEnded
	}

	select {
	case answer := <-answered:
		if answer.Failure != "" {
			return answer, errors.New(answer.Failure)
		}
		return answer, nil
	case <-l.done:
		return &message{}, errServerEnded
	}
}

// fileIn returns the file in the control data of a message, or nil.
func fileIn(control []byte) *os.File {
	messages, err := unix.ParseSocketControlMessage(control)
	if err != nil || len(messages) == 0 {
		return nil
	}

	fds, err := unix.ParseUnixRights(&messages[0])
	if err != nil || len(fds) == 0 {
		return nil
	}
	return os.NewFile(uintptr(fds[0]), "view")
}
