package lazyfs

import (
	"bytes"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/store/catalog"
)

// wholeDirs are system directories that a snapshot includes in full, except for files that aren't
// world-readable. Misses in them aren't reported, since compilers and loaders look there for
// thousands of files that don't exist.
var wholeDirs = []string{"/usr/", "/bin/", "/sbin/", "/lib/", "/lib32/", "/lib64/", "/nix/store/", "/gnu/store/"}

// missingEntry identifies a failed lookup or a directory listing that the kernel has cached.
type missingEntry struct {
	parent uint64
	name   string // empty for a listing of the parent directory
}

// reportMiss tells the agent that a lookup of name failed or, if name is empty, that a directory
// was listed. It returns whether the kernel may cache the answer. It runs in the server while the
// requesting thread is blocked, so the agent can inspect that thread.
func (f *fileSystem) reportMiss(in *fuse.InHeader, name string) (mayRemember bool) {
	file := "/" + name
	for n := f.nodeOf(in.NodeId); n.Parent != n; n = n.Parent {
		file = "/" + n.Name + file
	}

	isInWholeDir := slices.ContainsFunc(wholeDirs, func(dir string) bool { return strings.HasPrefix(file, dir) })
	if isInWholeDir || !(catalog.Miss{Path: path.Clean(file)}).IsValid() || !f.addMissing(missingEntry{in.NodeId, name}) {
		return true
	}

	answer, _ := f.agent.call(message{Kind: askMissed, Thread: int(in.Pid), Path: file}) // an error ends the server
	return !answer.AskAgain
}

func (f *fileSystem) addMissing(e missingEntry) (hasRoom bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if len(f.missing) >= maxMisses {
		return false
	}
	if f.missing == nil {
		f.missing = map[missingEntry]bool{}
	}
	f.missing[e] = true
	return true
}

// forgetMisses makes the kernel ask for the reported entries again.
func (f *fileSystem) forgetMisses() {
	f.mu.Lock()
	missing := f.missing
	f.missing = nil
	f.mu.Unlock()

	for e := range missing { // notifying fails only if the kernel has already dropped the entry
		if e.name == "" {
			f.server.InodeNotify(e.parent, 0, 0)
		} else {
			f.server.EntryNotify(e.parent, e.name)
		}
	}
}

// noteMiss records a failed lookup or a directory listing that the server has reported. It runs in
// the agent. askAgain is true if the kernel must not cache the answer, so that another run can
// trigger the same lookup.
func (v *view) noteMiss(thread int, file string) (askAgain bool) {
	dir, isListing := strings.CutSuffix(file, "/")
	if isListing && v.depthInSection(file) > 0 {
		return false
	}

	s, err := statusOf(thread)
	if isOfSandbox := err != nil || int(s.number("PPid", 10)) == os.Getpid(); isOfSandbox { // the sandbox looks up paths to create mount points
		return false
	}

	u, _ := v.useOf(thread)
	switch {
	case u == nil:
		return false
	case isListing:
		u.addMiss(catalog.Miss{Path: dir, Rest: catalog.AnyEntry})
	default:
		u.addMiss(catalog.Miss{Path: file, Rest: restOfLookup(thread, path.Base(file))})
	}
	return u.sharesView()
}

// restOfLookup returns the part that follows name in the path that a thread has passed to its
// current system call, or "". This is needed because the kernel asks only for the first missing
// directory, which may be as general as ~/src.
func restOfLookup(thread int, name string) string {
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", thread))
	if err != nil { // for example, if it runs as another user in a container
		return ""
	}
	defer memory.Close()

	text := make([]byte, unix.PathMax)
	for _, address := range firstArguments(thread) {
		// The kernel has just read this page, so it is safe. The next page could be mapped from a
		// file of the view that hasn't been downloaded yet.
		inPage := int64(os.Getpagesize()) - address%int64(os.Getpagesize())
		n, _ := memory.ReadAt(text[:min(inPage, unix.PathMax)], address)
		if n > 0 && !bytes.Contains(text[:n], []byte{0}) {
			n, _ = memory.ReadAt(text, address)
		}

		wanted, _, _ := bytes.Cut(text[:n], []byte{0})
		if len(wanted) > 0 {
			_, rest, _ := strings.Cut("/"+path.Clean(string(wanted)), "/"+name+"/")
			return rest
		}
	}
	return ""
}

// firstArguments returns the arguments of a thread's current system call that may point to a path:
// the first, as for open, and the second, as for openat.
func firstArguments(thread int) (addresses []int64) {
	const tries = 10 // the thread may not be asleep yet

	var fields []string
	for range tries {
		line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/syscall", thread))
		if fields = strings.Fields(string(line)); !slices.Equal(fields, []string{"running"}) {
			break
		}
		time.Sleep(time.Millisecond)
	}

	for _, field := range fields[min(len(fields), 1):min(len(fields), 3)] {
		if address, err := strconv.ParseInt(field, 0, 64); err == nil && address > 0 {
			addresses = append(addresses, address)
		}
	}
	return addresses
}
