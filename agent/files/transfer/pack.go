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
	"github.com/scagent/scagent/agent/files/dirsend"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/syntax/shebang"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// MaxInlineTotal limits the total size of the contents inside a task. It keeps a task with many small
// files below tasks.MaxSpecBytes.
const MaxInlineTotal = 256 << 10

// Packer adds contents to a task. It embeds small ones in the task, and queues the others for
// SendUploads.
type Packer struct {
	// PresentParts are the parts of a project that the agent still holds for this command, so they
	// needn't be uploaded again.
	PresentParts []*tasks.Content

	InlineLeft int64       // how many more bytes may be embedded in the task
	Inputs     []InputFile // the -in files and directories packed so far
	Uploads    []upload
	Uploaded   []string     // hashes of the uploaded contents
	Size       int64        // their total size
	Stdin      *LiveInput   // the input to stream while the task runs, or nil
	Note       func(string) // receives messages about changed content

	Cache *FileCache // if nil, files are uploaded even if the agent already has them

	// SendsManifests sends large directories as manifests, if the Store is a dirsend.Agent. That
	// suits files that later jobs are likely to send again.
	SendsManifests bool

	// Script is the name of the input that the task runs. It is never packed into the tree, and is
	// converted as by PackScript.
	Script string

	// JoinsSmallFiles packs small files into the tree if there are many, so that they need only one
	// upload, and one hash in each task.
	JoinsSmallFiles bool

	// Describe, if not nil, makes the Packer put checksum placeholders in the task instead of files
	// and directories. SendDescribed replaces them later.
	Describe SumOfFile
	// OutsideLink, if not nil, is called for each link that leads out of its directory, while
	// Describe is in use.
	OutsideLink func(path string)
	deferred    []deferredUpload
	undeferred  int // how many entries of deferred have been handled
	sent        int // how many entries of Uploads have been sent

	dirs    inputDirs
	records []*dirsend.Record // of the manifests that were sent
}

func NewPacker(note func(string)) *Packer {
	return &Packer{InlineLeft: MaxInlineTotal, Note: note, SendsManifests: true}
}

// upload is content that the agent must have before the task is submitted.
type upload struct {
	what string      // describes the content in messages
	path string      // the local file, if the content is exactly that file
	info fs.FileInfo // the state of path when it was listed
	Open func() (io.ReadCloser, error)
	To   *tasks.Content // gets the hash
	sent func()         // called when the content is packed or uploaded

	// These fields are set only for a tree. sendManifest may return errors.ErrUnsupported.
	sendManifest func(context.Context, dirsend.Agent) error
	isCached     bool // even as a plain tree, it stays in the agent's cache, where it is a base for results
}

// reserveInline reports whether n more bytes may be embedded in the task, and if so, deducts them
// from InlineLeft.
func (p *Packer) reserveInline(n int64) bool {
	if n > tasks.MaxInlineBytes || n > p.InlineLeft {
		return false
	}
	p.InlineLeft -= n
	return true
}

// pack embeds u in the task if it is small enough. Otherwise it queues u, which is opened again for
// its upload.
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
	case err != nil: // pack will report a similar error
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

// SendUploads uploads the queued contents, and stores their hashes in the task.
func (p *Packer) SendUploads(ctx context.Context, c Store) error {
	defer func() {
		for _, r := range p.records {
			r.Save()
		}
	}()

	for ; p.sent < len(p.Uploads); p.sent++ { // uploading a tree may queue more files
		u := p.Uploads[p.sent]
		if u.info != nil {
			if err := p.dirs.checkSource(u.path, u.info); err != nil {
				return err
			}
		}

		if err := p.upload(ctx, u, c); err != nil {
			return err
		}

		p.Uploaded = append(p.Uploaded, u.To.Blob)
		p.Size += u.To.Size
		u.sent()
	}
	return nil
}

func (p *Packer) upload(ctx context.Context, u upload, c Store) error {
	agent, hasCache := c.(dirsend.Agent)
	if hasCache && p.SendsManifests && u.sendManifest != nil {
		if err := u.sendManifest(ctx, agent); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}

	switch {
	case hasCache && u.isCached:
		return p.send(ctx, u, agent.PutCachedBlob)
	case p.Cache.takes(u.path):
		return p.sendCached(ctx, u)
	}
	return p.send(ctx, u, c.PutBlob)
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

// DropBlobs lets the agent remove uploaded contents once their tasks have ended. Call it after all
// of those tasks have been submitted.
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

// maxScriptBytes is the size of the largest script that is checked for a byte-order mark and
// Windows line endings.
const maxScriptBytes = 16 << 20

// strictInterpreter matches a shell or Python. They reject a byte-order mark or CRLF line ends, at least in some places.
var strictInterpreter = text.MustCompile(`(^|/)((ba|da|a|z|k|mk|fi|c|tc)?sh|python[0-9.]*)$`)

// PackScript packs the file of -file. A script for a shell or Python that was saved on Windows is converted as
// dos2unix does it; other files are not changed.
func (p *Packer) PackScript(file string, c *tasks.Content) error {
	if describe := p.Describe; describe != nil { // the agent reads the first line, so a placeholder won't do
		describe(file) // any error is reported by the next step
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

// FromWindows removes a byte-order mark and Windows line endings from a shell or Python script. It
// returns the converted text and a description of what it removed. script is nil if the file needs
// no conversion.
func FromWindows(file string) (script []byte, removed string, err error) {
	return fromWindows(file, func(string) {})
}

// fromWindows implements FromWindows. It calls note with a warning if a converted file changed
// while it was being read.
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

// inputGrace is how long submit waits for standard input to end. Input that has ended by then is
// embedded in the task, which workers of all versions support.
const inputGrace = 200 * time.Millisecond

// LiveInput is standard input that is streamed while the task runs. A nil LiveInput sends nothing.
// It reads through a pipe, because reading a terminal can block forever and doesn't support
// deadlines.
type LiveInput struct {
	name string
	head []byte
	pipe net.Conn
	err  error // the error from standard input; valid once the pipe has ended

	from   *watchedFile
	failed atomic.Bool // Read has returned err
	note   func(string)
}

// PackStdin packs standard input that may not have ended yet. Small input that ends within
// inputGrace is embedded in the task. Otherwise PackStdin sets p.Stdin, so that the input can be
// streamed.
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

// SendRest streams the input in the background until end is called. end warns if the input couldn't
// be read, or changed while it was being read. Errors in the transfer are reported by the task.
func (l *LiveInput) SendRest(ctx context.Context, c *client.Client) (end func()) {
	if l == nil {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	var sending sync.WaitGroup
	sending.Go(func() {
		context.AfterFunc(ctx, func() { l.pipe.Close() }) // net/http would wait for a blocked Read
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
