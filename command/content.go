package command

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxInlineTotal limits the total size of the contents inside a task. It keeps a task with many small
// files below tasks.MaxSpecBytes.
const maxInlineTotal = 256 << 10

// packer decides for each content of a task whether it travels inside the task or is uploaded first.
type packer struct {
	inlineLeft int64       // bytes that may still travel inside the task
	inputs     []inputFile // the files and directories of -in that it has packed
	uploads    []upload
	uploaded   []string     // hashes of the uploaded contents
	size       int64        // their total size
	stdin      *liveInput   // nil: no input is sent while the task runs
	note       func(string) // receives messages about changed content
}

func newPacker(note func(string)) *packer { return &packer{inlineLeft: maxInlineTotal, note: note} }

// upload is content that the agent must have before the task is submitted.
type upload struct {
	what string // for errors
	open func() (io.ReadCloser, error)
	to   *tasks.Content // gets the hash
	sent func()         // called when the content is packed or uploaded
}

// reserveInline reports whether n bytes may travel inside the task, and reserves the room for them.
func (p *packer) reserveInline(n int64) bool {
	if n > tasks.MaxInlineBytes || n > p.inlineLeft {
		return false
	}
	p.inlineLeft -= n
	return true
}

// pack packs a small content into the task. Any other is opened again for its upload.
func (p *packer) pack(u upload) error {
	r, err := u.open()
	if err != nil {
		return err
	}
	defer r.Close()
	head, err := io.ReadAll(io.LimitReader(r, tasks.MaxInlineBytes+1))
	if err != nil {
		return err
	}
	if !p.reserveInline(int64(len(head))) {
		p.uploads = append(p.uploads, u)
		return nil
	}
	u.to.Inline = head
	u.sent()
	return nil
}

// packFile packs a regular file into c.
func (p *packer) packFile(path string, c *tasks.Content) (fs.FileInfo, error) {
	st, err := os.Stat(path)
	switch {
	case err != nil: // pack returns a similar one
	case st.IsDir():
		return nil, fmt.Errorf("%s is a directory; want a regular file", path)
	case !st.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	return st, p.pack(upload{what: path, open: openFile(path), to: c, sent: func() {}})
}

func openFile(path string) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) { return os.Open(path) }
}

// packReader packs the content of r into c. If that is too large for the task, packReader reads only the
// beginning, and the upload reads the rest.
func (p *packer) packReader(what string, r io.Reader, c *tasks.Content) error {
	head, err := io.ReadAll(io.LimitReader(r, tasks.MaxInlineBytes+1))
	if err != nil {
		return fmt.Errorf("read %s: %w", what, err)
	}
	return p.pack(upload{what: what, to: c, sent: func() {}, open: func() (io.ReadCloser, error) {
		return io.NopCloser(io.MultiReader(bytes.NewReader(head), r)), nil
	}})
}

// sendUploads uploads the contents that do not travel inside the task.
func (p *packer) sendUploads(ctx context.Context, c *client.Client) error {
	for i := 0; i < len(p.uploads); i++ { // the upload of a tree may add files
		u := p.uploads[i]
		r, err := u.open()
		if err != nil {
			return err
		}
		hash, size, err := c.PutBlob(ctx, r)
		r.Close()
		if err != nil {
			return fmt.Errorf("send %s: %w", u.what, err)
		}
		u.to.Blob, u.to.Size = hash, size
		p.uploaded, p.size = append(p.uploaded, hash), p.size+size
		u.sent()
	}
	return nil
}

// dropTimeout bounds the requests that let the agent remove contents.
const dropTimeout = 2 * time.Second

// dropUploads lets the agent remove the uploaded contents once their tasks have ended. It is called when all of
// these tasks are submitted.
func (p *packer) dropUploads(c *client.Client) {
	dropBlobs(c, p.uploaded)
	p.uploaded = nil
}

func dropBlobs(c *client.Client, hashes []string) {
	if len(hashes) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), dropTimeout)
	defer cancel()
	for _, h := range hashes {
		if c.DropBlob(ctx, h) != nil { // the agent removes them later by itself
			return
		}
	}
}

// maxScriptBytes is the size of the largest file that is checked for the marks and line ends of Windows.
const maxScriptBytes = 16 << 20

// forUnix matches a script whose #! line names a shell or Python. They reject a byte-order mark or CRLF line ends,
// at least in some places.
var forUnix = text.MustCompile(`^#![ \t]*(\S*/)?(env[ \t]+((-\S*|\S*=\S*)[ \t]+)*(\S*/)?)?((ba|da|a|z|k|mk|fi|c|tc)?sh|python[0-9.]*)(\s|$)`)

// packScript packs the file of -file. A script for a shell or Python that was saved on Windows is converted as
// dos2unix does it; other files are not changed.
func (p *packer) packScript(file string, c *tasks.Content) error {
	text, removed, err := fromWindows(file)
	switch {
	case err != nil:
		return err
	case text == nil:
		_, err := p.packFile(file, c)
		return err
	}
	p.note(file + ": left out " + removed + ", which its interpreter does not accept")
	return p.packReader(file, bytes.NewReader(text), c)
}

// fromWindows removes the marks and line ends of Windows from a script. It returns the new text and the
// names of what it removed, or nil if the file needs no conversion.
func fromWindows(file string) (script []byte, removed string, err error) {
	st, err := os.Stat(file)
	if err != nil || !st.Mode().IsRegular() || st.Size() > maxScriptBytes {
		return nil, "", nil // packer.file returns the error
	}
	raw, err := os.ReadFile(file)
	if err != nil {
		return nil, "", err
	}
	r, mark := text.NewReader(bytes.NewReader(raw))
	script, err = io.ReadAll(r)
	old := !bytes.Contains(script, []byte("\n")) && bytes.Contains(script, []byte("\r")) // as on old Macs
	if old {
		script = bytes.ReplaceAll(script, []byte("\r"), []byte("\n"))
	}
	if err != nil || !forUnix.Match(script) || text.Check(script, mark) != nil && mark != text.None {
		return nil, "", err
	}
	var parts []string
	if mark != text.None {
		parts = append(parts, "the byte-order mark of "+string(mark))
	}
	if bytes.Contains(script, []byte("\r\n")) {
		script = bytes.ReplaceAll(script, []byte("\r\n"), []byte("\n"))
		parts = append(parts, "CRLF line ends")
	}
	if old {
		parts = append(parts, "CR line ends")
	}
	if len(parts) == 0 {
		return nil, "", nil
	}
	return script, strings.Join(parts, " and "), nil
}

// inputGrace is how long submit waits for the end of standard input. Input that has ended by then travels
// inside the task, which workers of all versions support.
const inputGrace = 200 * time.Millisecond

// liveInput is standard input that is sent while the task runs. A nil liveInput sends nothing. The input comes through
// a pipe, because a Read of a terminal can block forever, and has no deadline.
type liveInput struct {
	name string
	head []byte
	pipe net.Conn
	err  error // of standard input; read it after the pipe has ended
}

// packStdin packs standard input that may not have ended.
func (p *packer) packStdin(in *os.File, t *tasks.Task) (err error) {
	r, w := net.Pipe()
	l := &liveInput{pipe: r}
	go func() {
		defer w.Close()
		_, l.err = io.Copy(w, struct{ io.Reader }{in}) // File.WriteTo would wrap errors
	}()
	r.SetReadDeadline(time.Now().Add(inputGrace))
	l.head, err = io.ReadAll(io.LimitReader(l, tasks.MaxInlineBytes+1))
	switch {
	case err == nil && p.reserveInline(int64(len(l.head))):
		t.Stdin = &tasks.Content{Inline: l.head}
		return nil
	case err != nil && !errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("read standard input: %w", err)
	}
	r.SetReadDeadline(time.Time{})
	name := make([]byte, 32)
	rand.Read(name)
	l.name = hex.EncodeToString(name)
	p.stdin, t.StdinStream = l, l.name
	return nil
}

// Read reads the input that follows head.
func (l *liveInput) Read(p []byte) (int, error) {
	n, err := l.pipe.Read(p)
	if err == io.EOF {
		err = cmp.Or(l.err, err)
	}
	return n, err
}

// sendRest sends the input until the returned function is called. The task reports errors of the transfer.
func (l *liveInput) sendRest(ctx context.Context, c *client.Client) (end func()) {
	if l == nil {
		return func() {}
	}
	return background(ctx, func(ctx context.Context) {
		context.AfterFunc(ctx, func() { l.pipe.Close() }) // net/http waits for a Read that has begun
		c.PutStream(ctx, l.name, io.MultiReader(bytes.NewReader(l.head), l))
	})
}
