package sandbox

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"io"
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// The files of the helper process, besides the standard three.
const (
	socketFile = 3
	binaryFile = 4 // only in an image
)

// order tells the helper process what to do.
type order struct {
	Box     Box
	User    *User
	Home    string // the user's home directory in an image
	Program []byte // for the Launcher; empty: the helper tests the mounts and exits

	LendBinary bool // the helper only answers with a read-only descriptor of its binary
	Hold       bool // the helper mounts, and then only keeps its namespaces alive

	JoinOwner bool     // a namespace is attached; join the user namespace that owns it (joinOwner)
	Join      bool     // join namespaces, which follow as files attached to empty answers
	Login     []string // with Join: answer.Login from the helper that created the namespaces

	view *os.File // the mount of Image.View, which comes with the order
}

// answer is a message from the helper process to the agent. There are up to three:
//
//  1. The mounts are ready. The merged directory is attached.
//  2. The program has started. Its pidfd is attached. If the helper becomes the program (see
//     Box.HasInit), a successful start closes the socket instead.
//  3. The program has ended. Only a helper that stays as its parent sends this.
type answer struct {
	Failure string // set if one of the helper's own steps failed
	Errno   syscall.Errno
	HostDir *HostDirError // set if the Failure is a HostDirError

	Login   []string // the LoginVariables, as NAME=value
	Refusal []byte   // from the Launcher

	Status syscall.WaitStatus
	Usage  syscall.Rusage
}

// failed returns the answer that reports err.
func failed(err error) *answer {
	a := &answer{Failure: err.Error()}
	errors.As(err, &a.Errno)
	errors.As(err, &a.HostDir)
	return a
}

// helperError is an error of the helper process.
type helperError struct {
	text  string
	errno syscall.Errno
}

func (e *helperError) Error() string { return e.text }
func (e *helperError) Unwrap() error { return e.errno }

// lengthBytes is the size of the length that precedes each message.
const lengthBytes = 4

// send writes a message to a socket, and attaches file unless it is nil. The encoding is gob,
// because arguments and paths need not be UTF-8.
func send(socket *os.File, message any, file *os.File) error {
	if file == nil {
		return sendAll(socket, message, nil)
	}

	defer runtime.KeepAlive(file)
	return sendAll(socket, message, []int{int(file.Fd())})
}

// maxFiles is the most files that can be attached to one message.
const maxFiles = 32

// sendAll writes a message to a socket, with up to maxFiles file descriptors attached.
func sendAll(socket *os.File, message any, descriptors []int) error {
	var body bytes.Buffer
	if err := gob.NewEncoder(&body).Encode(message); err != nil {
		return err
	}

	var rights []byte
	if len(descriptors) > 0 {
		rights = unix.UnixRights(descriptors...)
	}

	rest := binary.BigEndian.AppendUint32(nil, uint32(body.Len()))
	rest = append(rest, body.Bytes()...)
	for len(rest) > 0 {
		n, err := unix.SendmsgN(int(socket.Fd()), rest, rights, nil, unix.MSG_NOSIGNAL)
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			return os.NewSyscallError("sendmsg", err)
		}

		rest = rest[n:]
		rights = nil
	}
	return nil
}

// receive reads a message, and returns the file that came with it, or nil. The error is io.EOF if the
// other side has closed the socket.
func receive(socket *os.File, message any) (*os.File, error) {
	files, err := receiveAll(socket, message)
	if len(files) == 0 {
		return nil, err
	}
	return files[0], nil
}

// receiveAll reads a message, and returns all the files attached to it. The error is io.EOF if the
// other side has closed the socket.
func receiveAll(socket *os.File, message any) ([]*os.File, error) {
	length, files, err := receiveLength(socket)
	if err != nil {
		return nil, err
	}

	body := make([]byte, length)
	_, err = io.ReadFull(socket, body)
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(body)).Decode(message)
	}
	if err != nil {
		closeFiles(files)
		return nil, err
	}
	return files, nil
}

// receiveLength reads the length that precedes a message, and the files attached to it.
func receiveLength(socket *os.File) (length uint32, files []*os.File, err error) {
	var head [lengthBytes]byte
	control := make([]byte, unix.CmsgSpace(4*maxFiles))
	for {
		n, controlBytes, flags, _, err := unix.Recvmsg(int(socket.Fd()), head[:], control, unix.MSG_CMSG_CLOEXEC|unix.MSG_WAITALL)
		switch {
		case err == unix.EINTR:
			continue
		case err != nil:
			return 0, nil, os.NewSyscallError("recvmsg", err)
		case n < lengthBytes:
			return 0, nil, io.EOF
		case flags&unix.MSG_CTRUNC != 0: // the kernel has dropped a file
			closeFiles(filesIn(control[:controlBytes]))
			return 0, nil, os.NewSyscallError("recvmsg", unix.EMFILE)
		}
		return binary.BigEndian.Uint32(head[:]), filesIn(control[:controlBytes]), nil
	}
}

// filesIn returns the files in the control data of a message.
func filesIn(control []byte) (files []*os.File) {
	messages, err := unix.ParseSocketControlMessage(control)
	if err != nil || len(messages) == 0 {
		return nil
	}

	fds, _ := unix.ParseUnixRights(&messages[0])
	for _, fd := range fds {
		files = append(files, os.NewFile(uintptr(fd), "sandbox"))
	}
	return files
}
