package lazyfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/store/catalog"
)

const (
	// cacheTime is how long the kernel keeps an answer. A snapshot never changes.
	cacheTime = 365 * 24 * time.Hour

	maxReadBytes = 1 << 20
	blockBytes   = 4096
)

// fileSystem handles the kernel's FUSE requests. It ignores interrupts, because few programs retry
// an open after EINTR.
type fileSystem struct {
	fuse.RawFileSystem // rejects all other operations

	agent  *link
	owner  fuse.Owner
	ahead  *lookahead
	server *fuse.Server // set before the first request

	paths sync.Map // maps a content's hash to the path that the agent supplied
	open  descriptors

	mu      sync.Mutex
	nodes   []*catalog.Node // by inode number
	inodes  map[*catalog.Node]uint64
	missing map[missingEntry]bool // the misses that reportMiss has reported
}

func newFileSystem(agent *link, root *catalog.Node, o *order) *fileSystem {
	f := &fileSystem{
		RawFileSystem: fuse.NewDefaultRawFileSystem(),
		agent:         agent,
		owner:         fuse.Owner{Uid: uint32(o.UID), Gid: uint32(o.GID)},
		nodes:         []*catalog.Node{fuse.FUSE_ROOT_ID: root},
		inodes:        map[*catalog.Node]uint64{root: fuse.FUSE_ROOT_ID},
	}
	f.ahead = &lookahead{files: f}
	f.open.byHash = map[string]*descriptor{}
	return f
}

func (f *fileSystem) nodeOf(inode uint64) *catalog.Node {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.nodes[inode]
}

func (f *fileSystem) inodeOf(n *catalog.Node) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.inodes[n] == 0 {
		f.inodes[n] = uint64(len(f.nodes))
		f.nodes = append(f.nodes, n)
	}
	return f.inodes[n]
}

// errRefused means that the agent has answered with an error, so the thread is dying or belongs to no task.
var errRefused = errors.New("the agent has refused the file")

// openContent opens the file that stores a content, asking the agent to download it if necessary.
// thread is the thread that is waiting for it, or 0. If someone has deleted the file, it asks the
// agent again.
func (f *fileSystem) openContent(c catalog.Packed, thread uint32) (fd int, err error) {
	const tries = 3

	for range tries {
		path, isKnown := f.paths.Load(c.Hash)
		if !isKnown {
			answer, err := f.agent.call(message{Kind: askContent, Thread: int(thread), Contents: []catalog.Packed{c}})
			if err != nil {
				return 0, errRefused
			}
			path = answer.Path
		}

		if fd, err = openSized(path.(string), c.Size); err == nil {
			f.paths.Store(c.Hash, path)
			return fd, nil
		}
		f.paths.Delete(c.Hash)
	}
	return 0, err
}

func openSized(path string, size int64) (int, error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, &fs.PathError{Op: "open", Path: path, Err: err}
	}

	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil || st.Size != size {
		unix.Close(fd)
		return 0, catalog.ErrDamaged
	}
	return fd, nil
}

// loader returns the catalog.Load for a thread.
func (f *fileSystem) loader(thread uint32) catalog.Load {
	return func(c catalog.Packed) ([]byte, error) {
		fd, err := f.openContent(c, thread)
		if err != nil {
			return nil, err
		}
		file := os.NewFile(uintptr(fd), "catalog")
		defer file.Close()

		b := make([]byte, c.Size)
		_, err = file.ReadAt(b, 0)
		return b, err
	}
}

// failed handles a request that failed with err. It returns EIO, but to a task's thread only once
// that thread can no longer act on the error.
func (f *fileSystem) failed(thread uint32, err error) fuse.Status {
	if !errors.Is(err, errRefused) {
		f.agent.call(message{Kind: askKill, Thread: int(thread), Failure: err.Error()})
	}

	// If the agent has gone, exit. The tasks' programs end along with this process.
	select {
	case <-f.agent.done:
		os.Exit(1)
	default:
	}
	return fuse.EIO
}

// modeOf returns the Unix mode of n. As in all images, the owner can always read files and has full
// access to directories.
func modeOf(n *catalog.Node) uint32 {
	switch permissions := uint32(n.Mode.Perm()); {
	case n.Mode.IsDir():
		return unix.S_IFDIR | permissions | 0o700
	case n.Mode.IsRegular():
		return unix.S_IFREG | permissions | 0o400
	}
	return unix.S_IFLNK | 0o777
}

func (f *fileSystem) attributesOf(n *catalog.Node) fuse.Attr {
	a := fuse.Attr{Ino: f.inodeOf(n), Mode: modeOf(n), Nlink: 1, Owner: f.owner, Blksize: blockBytes}

	a.Size = uint64(n.Content.Size) + uint64(len(n.Target))
	if n.Mode.IsDir() {
		a.Size = blockBytes
	}
	a.Blocks = (a.Size + 511) / 512

	modified := time.Unix(0, n.Modified)
	a.SetTimes(&modified, &modified, &modified)
	return a
}

// describe fills out with the attributes of n. If n is nil, the answer makes the kernel remember
// that the entry is missing.
func (f *fileSystem) describe(n *catalog.Node, out *fuse.EntryOut) {
	*out = fuse.EntryOut{}
	out.SetEntryTimeout(cacheTime)
	if n == nil {
		return
	}

	out.Attr = f.attributesOf(n)
	out.NodeId = out.Ino
	out.SetAttrTimeout(cacheTime)
}

func (f *fileSystem) Lookup(_ <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	n, err := f.nodeOf(in.NodeId).Child(name, f.loader(in.Pid))
	if err != nil {
		return f.failed(in.Pid, err)
	}

	if n == nil && !f.reportMiss(in, name) {
		return fuse.ENOENT
	}
	f.describe(n, out)
	return fuse.OK
}

func (f *fileSystem) GetAttr(_ <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	out.Attr = f.attributesOf(f.nodeOf(in.NodeId))
	out.SetTimeout(cacheTime)
	return fuse.OK
}

func (f *fileSystem) Readlink(_ <-chan struct{}, in *fuse.InHeader) ([]byte, fuse.Status) {
	return []byte(f.nodeOf(in.NodeId).Target), fuse.OK
}

// Open uses the content's file descriptor as the FUSE handle. An empty file gets no handle.
func (f *fileSystem) Open(_ <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	out.OpenFlags = fuse.FOPEN_KEEP_CACHE | fuse.FOPEN_NOFLUSH

	n := f.nodeOf(in.NodeId)
	if n.Content.Size == 0 {
		return fuse.OK
	}

	isFirst := f.ahead.noteOpen(n)
	fd, err := f.open.acquire(n.Data().Hash, func() (int, error) { return f.openContent(n.Data(), in.Pid) })
	if err != nil {
		return f.failed(in.Pid, err)
	}

	if isFirst {
		go f.ahead.fetchLibraries(n)
	}
	out.Fh = uint64(fd)
	return fuse.OK
}

func (f *fileSystem) Read(_ <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	rest := max(f.nodeOf(in.NodeId).Content.Size-int64(in.Offset), 0)
	buf = buf[:min(int64(in.Size), rest)]

	for done := 0; done < len(buf); {
		n, err := unix.Pread(int(in.Fh), buf[done:], int64(in.Offset)+int64(done))
		if n <= 0 && err != unix.EINTR {
			return nil, f.failed(in.Pid, fmt.Errorf("%w in the cache (%v)", catalog.ErrDamaged, err))
		}
		done += max(n, 0)
	}
	return fuse.ReadResultData(buf), fuse.OK
}

func (f *fileSystem) Release(_ <-chan struct{}, in *fuse.ReleaseIn) {
	if in.Fh != 0 {
		f.open.release(f.nodeOf(in.NodeId).Data().Hash)
	}
}

// Flush returns ENOSYS, which tells kernels without FOPEN_NOFLUSH to stop sending flush requests.
func (f *fileSystem) Flush(<-chan struct{}, *fuse.FlushIn) fuse.Status { return fuse.ENOSYS }

// OpenDir returns ENOSYS, which makes the kernel open directories by itself and cache their
// entries.
func (f *fileSystem) OpenDir(<-chan struct{}, *fuse.OpenIn, *fuse.OpenOut) fuse.Status {
	return fuse.ENOSYS
}

func (f *fileSystem) ReadDir(_ <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	const dots = 2

	dir := f.nodeOf(in.NodeId)
	children, err := dir.Children(f.loader(in.Pid))
	if err != nil {
		return f.failed(in.Pid, err)
	}

	if in.Offset == 0 {
		f.reportMiss(&in.InHeader, "")
	}

	for at := in.Offset; at < uint64(len(children))+dots; at++ {
		n, name := dir, "."
		if at == 1 {
			n, name = dir.Parent, ".."
		} else if at >= dots {
			n = children[at-dots]
			name = n.Name
		}

		if fits := out.AddDirEntry(fuse.DirEntry{Name: name, Mode: modeOf(n), Ino: f.inodeOf(n), Off: at + 1}); !fits {
			break
		}
	}
	return fuse.OK
}

func (f *fileSystem) StatFs(_ <-chan struct{}, _ *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	*out = fuse.StatfsOut{Bsize: blockBytes, Frsize: blockBytes, NameLen: 255}
	return fuse.OK
}
