package lazyfs

import (
	"cmp"
	"debug/elf"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks/store/catalog"
)

const (
	// maxAhead is the most contents that one askAhead message lists.
	maxAhead = 200

	// Once tasks have opened openedNeighbours files with the same extension in one directory, such
	// as modules or headers, the other small files with that extension are fetched ahead.
	openedNeighbours  = 3
	maxNeighbourBytes = 64 << 10 // compressed size, like allNeighbourBytes
	allNeighbourBytes = 1 << 20
)

// multiarch maps each GOARCH to the directory in which Debian keeps its libraries.
var multiarch = map[string]string{
	"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu", "arm": "arm-linux-gnueabihf", "386": "i386-linux-gnu", "riscv64": "riscv64-linux-gnu",
}

var libraryDirs = []string{"/usr/local/lib", "/usr/lib/" + multiarch[runtime.GOARCH], "/lib/" + multiarch[runtime.GOARCH], "/usr/lib64", "/usr/lib", "/lib"}

// lookahead guesses the files that tasks open next. A wrong guess or an error costs only time.
type lookahead struct {
	files *fileSystem

	opened, examined sync.Map // sets of *catalog.Node

	mu     sync.Mutex
	counts map[fileGroup]int // how many files of each group have been opened
}

// fileGroup identifies the files in one directory that have the same extension.
type fileGroup struct {
	dir    *catalog.Node
	ending string
}

func groupOf(n *catalog.Node) fileGroup {
	_, ending, _ := strings.Cut(n.Name, ".")
	return fileGroup{n.Parent, ending}
}

// noteOpen records that a task is opening n, and reports whether it is the first time. It may start
// fetching similar files from the same directory.
func (l *lookahead) noteOpen(n *catalog.Node) (isFirst bool) {
	if _, wasOpened := l.opened.LoadOrStore(n, true); wasOpened {
		return false
	}

	group := groupOf(n)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counts == nil {
		l.counts = map[fileGroup]int{}
	}
	l.counts[group]++

	isUnrelated := group.ending == "" || strings.HasPrefix(group.ending, "so") // programs and libraries
	if l.counts[group] == openedNeighbours && !isUnrelated {
		go l.fetchNeighbours(group)
	}
	return true
}

func (l *lookahead) fetchNeighbours(group fileGroup) {
	children, _ := group.dir.Children(l.files.loader(0))
	small := slices.DeleteFunc(slices.Clone(children), func(n *catalog.Node) bool {
		return !n.Mode.IsRegular() || n.Content.Stored > maxNeighbourBytes || groupOf(n) != group
	})
	slices.SortFunc(small, func(a, b *catalog.Node) int { return cmp.Compare(a.Content.Stored, b.Content.Stored) })

	var total int64
	l.announce(slices.DeleteFunc(small, func(n *catalog.Node) bool {
		total += n.Content.Stored
		return total > allNeighbourBytes
	}))
}

func (l *lookahead) announce(files []*catalog.Node) {
	var contents []catalog.Packed
	for _, n := range files {
		if n.Content.Size > 0 {
			contents = append(contents, n.Data())
		}
	}

	for some := range slices.Chunk(contents, maxAhead) {
		l.files.agent.call(message{Kind: askAhead, Contents: some})
	}
}

// fetchLibraries fetches the shared libraries that an ELF file links to, directly or indirectly.
func (l *lookahead) fetchLibraries(n *catalog.Node) {
	if _, wasExamined := l.examined.LoadOrStore(n, true); wasExamined || n.Content.Size == 0 {
		return
	}

	fd, err := l.files.openContent(n.Data(), 0)
	if err != nil {
		return
	}
	file := os.NewFile(uintptr(fd), n.Name)
	names, dirs := librariesOf(file)
	file.Close()

	var libraries []*catalog.Node
	for _, name := range names {
		if found := l.findLibrary(n.Parent, name, dirs); found != nil {
			libraries = append(libraries, found)
		}
	}

	l.announce(libraries)
	for _, library := range libraries {
		go l.fetchLibraries(library)
	}
}

// librariesOf returns the libraries that a file needs, and the directories in which it wants them searched first.
func librariesOf(file io.ReaderAt) (names, dirs []string) {
	defer func() { recover() }() // package elf is not hardened against malformed files

	f, err := elf.NewFile(file)
	if err != nil {
		return nil, nil
	}

	names, _ = f.DynString(elf.DT_NEEDED)
	for _, tag := range []elf.DynTag{elf.DT_RUNPATH, elf.DT_RPATH} {
		lists, _ := f.DynString(tag)
		for _, list := range lists {
			dirs = append(dirs, strings.Split(list, ":")...)
		}
	}
	return names, dirs
}

// fromOrigin replaces $ORIGIN in a library search path with ".", which makes the path relative to
// the file's directory.
var fromOrigin = strings.NewReplacer("$ORIGIN", ".", "${ORIGIN}", ".")

func (l *lookahead) findLibrary(origin *catalog.Node, name string, dirs []string) *catalog.Node {
	for _, dir := range slices.Concat(dirs, libraryDirs) {
		if n, _ := origin.Resolve(fromOrigin.Replace(dir)+"/"+name, l.files.loader(0)); n != nil && n.Mode.IsRegular() {
			return n
		}
	}
	return nil
}
