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

// wholeDirs travel whole, apart from what only root may read. Compilers and loaders look there for thousands of missing files.
var wholeDirs = []string{"/usr/", "/bin/", "/sbin/", "/lib/", "/lib32/", "/lib64/", "/nix/store/", "/gnu/store/"}

// missingEntry is an answer that the kernel remembers.
type missingEntry struct {
	parent uint64
	name   string // empty: the list of the parent's entries
}

// reportMiss runs in the server. The thread waits meanwhile, so the agent can look at it. Without a name, it reports a listing.
func (f *fileSystem) reportMiss(in *fuse.InHeader, name string) (mayRemember bool) {
	file := "/" + name
	for n := f.nodeOf(in.NodeId); n.Parent != n; n = n.Parent {
		file = "/" + n.Name + file
	}

	isInWholeDir := slices.ContainsFunc(wholeDirs, func(dir string) bool { return strings.HasPrefix(file, dir) })
	if isInWholeDir || !(catalog.Miss{Path: path.Clean(file)}).IsValid() || !f.addMissing(missingEntry{in.NodeId, name}) {
		return true
	}

	answer, _ := f.agent.call(message{Kind: askMissed, Thread: int(in.Pid), Path: file}) // after an error the server ends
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

	for e := range missing { // an error: the kernel has dropped it
		if e.name == "" {
			f.server.InodeNotify(e.parent, 0, 0)
		} else {
			f.server.EntryNotify(e.parent, e.name)
		}
	}
}

// noteMiss runs in the agent. It reports whether another run must be able to cause the same lookup.
func (v *view) noteMiss(thread int, file string) (askAgain bool) {
	dir, isListing := strings.CutSuffix(file, "/")
	if isListing && v.depthInPart(file) > 0 {
		return false
	}

	s, err := statusOf(thread)
	if isOfSandbox := err != nil || int(s.number("PPid", 10)) == os.Getpid(); isOfSandbox { // which makes mount points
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

// restOfLookup returns what follows a name in the path that a thread has given to its current system call, or "". The kernel
// asks only for the first missing directory, which may be as wide as ~/src.
func restOfLookup(thread int, name string) string {
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", thread))
	if err != nil { // as for another user in a container
		return ""
	}
	defer memory.Close()

	text := make([]byte, unix.PathMax)
	for _, address := range firstArguments(thread) {
		// The kernel has just read this page. The next one could be a file of the view that has not arrived.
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

// firstArguments returns those that may be a path: the first of open, and the second of openat.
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
