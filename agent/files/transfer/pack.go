package transfer

import (
	"bytes"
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
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/syntax/shebang"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// MaxInlineTotal limits the total size of the contents inside a task. It keeps a task with many small
// files below tasks.MaxSpecBytes.
const MaxInlineTotal = 256 << 10

// Packer decides for each content of a task whether it travels inside the task or is uploaded first.
type Packer struct {
	// PresentParts are those parts of a project that the agent still keeps for this command.
	PresentParts []*tasks.Content

	InlineLeft int64       // bytes that may still travel inside the task
	Inputs     []InputFile // the files and directories of -in that it has packed
	Uploads    []upload
	Uploaded   []string     // hashes of the uploaded contents
	Size       int64        // their total size
	Stdin      *LiveInput   // nil: no input is sent while the task runs
	Note       func(string) // receives messages about changed content

	Cache *FileCache // nil: each file is uploaded

	// Script is the name of an input that the task runs. It never travels in the tree, and is converted as by PackScript.
	Script string

	// With JoinsSmallFiles, many small files travel in the tree. So they take one upload, and one hash in each task.
	JoinsSmallFiles bool

	// With Describe, the task gets placeholders for files and directories, until SendDescribed.
	Describe SumOfFile
	// OutsideLink gets each described link that leads out of its directory. It may be nil.
	OutsideLink func(path string)
	deferred    []deferredUpload
	undeferred  int // of deferred
	sent        int // of Uploads

	dirs inputDirs
}

func NewPacker(note func(string)) *Packer { return &Packer{InlineLeft: MaxInlineTotal, Note: note} }

// upload is content that the agent must have before the task is submitted.
type upload struct {
	what string           // for errors
	path string           // empty unless it is a file as it is on the disk
	info fs.FileInfo      // of path, when it was listed
	part *projectdir.Part // nil unless it is one
	Open func() (io.ReadCloser, error)
	To   *tasks.Content // gets the hash
	sent func()         // called when the content is packed or uploaded
}

// reserveInline reports whether n bytes may travel inside the task, and reserves the room for them.
func (p *Packer) reserveInline(n int64) bool {
	if n > tasks.MaxInlineBytes || n > p.InlineLeft {
		return false
	}
	p.InlineLeft -= n
	return true
}

// pack packs a small content into the task. Any other is opened again for its upload.
func (p *Packer) pack(u upload) error {
	r, err := u.Open()
	if err != nil {
		return err
	}
	defer r.Close()

	head, err := io.ReadAll(io.LimitReader(r, tasks.MaxInlineBytes+1))
	if err != nil {
		return err
	}

	if !p.reserveInline(int64(len(head))) {
		p.Uploads = append(p.Uploads, u)
		return nil
	}

	u.To.Inline = head
	warnIfChanged(r, u.what, p.Note)
	u.sent()
	return nil
}

// PackFile packs a regular file into c.
func (p *Packer) PackFile(path string, c *tasks.Content) (fs.FileInfo, error) {
	st, err := os.Stat(path)
	switch {
	case err != nil: // pack returns a similar one
	case st.IsDir():
		return nil, fmt.Errorf("%s is a directory, not a regular file", path)
	case !st.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	}

	u := upload{what: path, path: path, info: st, Open: openFile(path), To: c, sent: func() {}}
	return st, p.packOrDescribe(u, func() (digest.Sum, error) { return p.Describe(path) })
}

// PackReader packs the content of r into c. If that is too large for the task, PackReader reads only the
// beginning, and the upload reads the rest.
func (p *Packer) PackReader(what string, r io.Reader, c *tasks.Content) error {
	if f, isFile := r.(*os.File); isFile {
		r = watch(f)
	}

	head, err := io.ReadAll(io.LimitReader(r, tasks.MaxInlineBytes+1))
	if err != nil {
		return fmt.Errorf("read %s: %w", what, err)
	}

	sent := func() { warnIfChanged(r, what, p.Note) }
	return p.pack(upload{what: what, To: c, sent: sent, Open: func() (io.ReadCloser, error) {
		return io.NopCloser(io.MultiReader(bytes.NewReader(head), r)), nil
	}})
}

// Store is the agent that gets the uploads.
type Store interface {
	PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error)
	DropBlob(ctx context.Context, hash string) error
}

// SendUploads uploads the contents that do not travel inside the task.
func (p *Packer) SendUploads(ctx context.Context, c Store) error {
	for ; p.sent < len(p.Uploads); p.sent++ { // the upload of a tree may add files
		u := p.Uploads[p.sent]
		if u.info != nil {
			if err := p.dirs.checkSource(u.path, u.info); err != nil {
				return err
			}
		}

		var err error
		switch {
		case p.Cache != nil && u.part != nil:
			err = p.sendPart(ctx, u)
		case p.Cache.takes(u.path):
			err = p.sendCached(ctx, u)
		default:
			err = p.send(ctx, u, c.PutBlob)
		}
		if err != nil {
			return err
		}

		p.Uploaded = append(p.Uploaded, u.To.Blob)
		p.Size += u.To.Size
		u.sent()
	}
	return nil
}

// send uploads a content with put, and sets its hash.
func (p *Packer) send(ctx context.Context, u upload, put func(context.Context, io.Reader) (string, int64, error)) error {
	r, err := u.Open()
	if err != nil {
		return err
	}

	hash, size, err := put(ctx, r)
	r.Close()
	if err != nil {
		return fmt.Errorf("upload %s: %w", u.what, err)
	}

	u.To.Blob = hash
	u.To.Size = size
	warnIfChanged(r, u.what, p.Note)
	return nil
}

// dropTimeout bounds the requests that let the agent remove contents.
const dropTimeout = 2 * time.Second

// DropBlobs lets the agent remove uploaded contents once their tasks have ended. It is called when all of these tasks are submitted.
func DropBlobs(c Store, hashes []string) {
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

// strictInterpreter matches a shell or Python. They reject a byte-order mark or CRLF line ends, at least in some places.
var strictInterpreter = text.MustCompile(`(^|/)((ba|da|a|z|k|mk|fi|c|tc)?sh|python[0-9.]*)$`)

// PackScript packs the file of -file. A script for a shell or Python that was saved on Windows is converted as
// dos2unix does it; other files are not changed.
func (p *Packer) PackScript(file string, c *tasks.Content) error {
	if describe := p.Describe; describe != nil { // the agent reads the first line, so there is no placeholder
		describe(file) // the next step meets an error too
		p.Describe = nil
		defer func() { p.Describe = describe }()
	}

	text, removed, err := fromWindows(file, p.Note)
	switch {
	case err != nil:
		return err
	case text == nil:
		_, err := p.PackFile(file, c)
		return err
	}

	p.Note(file + ": uploaded without " + removed + ", which its interpreter doesn't accept")
	return p.PackReader(file, bytes.NewReader(text), c)
}

// FromWindows removes the marks and line ends of Windows from a script. It returns the new text and the
// names of what it removed, or nil if the file needs no conversion.
func FromWindows(file string) (script []byte, removed string, err error) {
	return fromWindows(file, func(string) {})
}

// fromWindows is FromWindows. note gets a warning if the file of the new text has changed while it was read.
func fromWindows(file string, note func(string)) (script []byte, removed string, err error) {
	st, err := os.Stat(file)
	if err != nil || !st.Mode().IsRegular() || st.Size() > maxScriptBytes {
		return nil, "", nil // PackFile returns the error
	}

	f, err := openFile(file)()
	if err != nil {
		return nil, "", err
	}
	defer f.Close()

	raw, err := io.ReadAll(f)
	if err != nil {
		return nil, "", err
	}

	r, mark := text.NewReader(bytes.NewReader(raw))
	script, err = io.ReadAll(r)
	old := !bytes.Contains(script, []byte("\n")) && bytes.Contains(script, []byte("\r")) // as on old Macs
	if old {
		script = bytes.ReplaceAll(script, []byte("\r"), []byte("\n"))
	}

	if err != nil {
		return nil, "", err
	}
	isMisencoded := mark != text.None && text.Check(script, mark) != nil
	interpreter, _ := shebang.Parse(script).Program()
	if isMisencoded || !strictInterpreter.MatchString(interpreter) {
		return nil, "", nil
	}

	var parts []string
	if mark != text.None {
		parts = append(parts, "the "+string(mark)+" byte-order mark")
	}
	if bytes.Contains(script, []byte("\r\n")) {
		script = bytes.ReplaceAll(script, []byte("\r\n"), []byte("\n"))
		parts = append(parts, "CRLF line endings")
	}
	if old {
		parts = append(parts, "CR line endings")
	}

	if len(parts) == 0 {
		return nil, "", nil
	}

	warnIfChanged(f, file, note)
	return script, strings.Join(parts, " and "), nil
}

// inputGrace is how long submit waits for the end of standard input. Input that has ended by then travels
// inside the task, which workers of all versions support.
const inputGrace = 200 * time.Millisecond

// LiveInput is standard input that is sent while the task runs. A nil LiveInput sends nothing. The input comes through
// a pipe, because a Read of a terminal can block forever, and has no deadline.
type LiveInput struct {
	name string
	head []byte
	pipe net.Conn
	err  error // of standard input; read it after the pipe has ended

	from   *watchedFile
	failed atomic.Bool // Read has returned err
	note   func(string)
}

// PackStdin packs standard input that may not have ended.
func (p *Packer) PackStdin(in *os.File, t *tasks.Task) (err error) {
	r, w := net.Pipe()
	l := &LiveInput{pipe: r, from: watch(in), note: p.Note}
	go func() {
		defer w.Close()
		_, l.err = io.Copy(w, l.from)
	}()

	r.SetReadDeadline(time.Now().Add(inputGrace))
	l.head, err = io.ReadAll(io.LimitReader(l, tasks.MaxInlineBytes+1))
	switch {
	case err == nil && p.reserveInline(int64(len(l.head))):
		t.Stdin = &tasks.Content{Inline: l.head}
		warnIfChanged(l.from, "standard input", p.Note)
		return nil
	case err != nil && !errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("read standard input: %w", err)
	}

	r.SetReadDeadline(time.Time{})
	name := make([]byte, 32)
	rand.Read(name)
	l.name = hex.EncodeToString(name)
	p.Stdin = l
	t.StdinStream = l.name
	return nil
}

// Read reads the input that follows head.
func (l *LiveInput) Read(p []byte) (int, error) {
	n, err := l.pipe.Read(p)
	if err == io.EOF && l.err != nil {
		l.failed.Store(true)
		return n, l.err
	}
	return n, err
}

// SendRest sends the input until the returned function is called. The task reports errors of the transfer, and that function
// says if the input itself has failed or changed.
func (l *LiveInput) SendRest(ctx context.Context, c *client.Client) (end func()) {
	if l == nil {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	var sending sync.WaitGroup
	sending.Go(func() {
		context.AfterFunc(ctx, func() { l.pipe.Close() }) // net/http waits for a Read that has begun
		c.PutStream(ctx, l.name, io.MultiReader(bytes.NewReader(l.head), l))
	})

	return func() {
		cancel()
		sending.Wait()

		if l.failed.Load() {
			l.note(fmt.Sprintf("can't read standard input: %v", l.err))
		}
		warnIfChanged(l.from, "standard input", l.note)
	}
}
