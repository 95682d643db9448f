package workdir_test

import (
	"cmp"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/test/harness/suite"
)

// A fileOperation changes the entry at a path. free is another path, which is usually unused. Errors only mean that it does not apply.
type fileOperation func(at, free string)

// projectEdits are what a user does between two jobs.
var projectEdits = []fileOperation{
	func(_, free string) { os.WriteFile(free, []byte(free), 0o644) },
	func(_, free string) { os.MkdirAll(free+"/deep", 0o755) },
	func(at, free string) { os.Symlink(filepath.Base(at), free) },
	func(at, free string) { os.Link(at, free) },
	func(at, free string) { os.Rename(at, free) },
	func(at, _ string) { os.Remove(at) },
	func(at, _ string) { os.Truncate(at, 3) },
	func(at, _ string) { os.Chmod(at, 0o555) },
	func(at, _ string) { os.Chmod(at, 0o750) },
	func(at, _ string) { os.Chtimes(at, longAgo, longAgo.Add(time.Hour)) },
	func(at, _ string) {
		os.Remove(at)
		os.Mkdir(at, 0o755)
	},
	editKeepingSizeAndTime,
}

var taskEdits = append([]fileOperation{
	func(at, _ string) { os.RemoveAll(at) },
	func(at, _ string) { os.Chmod(at, 0) },
	func(at, _ string) { os.Chmod(at, fs.ModeSetgid|0o755) },
	func(at, _ string) { os.Lchown(at, 7, 7) },
	func(at, _ string) { unix.Lsetxattr(at, "user.mark", []byte("x"), 0) },
	func(_, free string) { unix.Mkfifo(free+"-pipe", 0o600) },
	func(at, free string) {
		os.Rename(at, free)
		os.Symlink(free, at)
	},
	func(at, free string) { // an edit under a name that is gone afterwards
		os.Link(at, free)
		editKeepingSizeAndTime(free, "")
		os.Remove(free)
	},
	editThroughMap,
}, projectEdits...)

func editKeepingSizeAndTime(at, _ string) {
	st, err := os.Lstat(at)
	if err != nil || !st.Mode().IsRegular() {
		return
	}

	content, _ := os.ReadFile(at)
	slices.Reverse(content)
	os.WriteFile(at, content, 0)
	os.Chtimes(at, time.Time{}, st.ModTime())
}

func editThroughMap(at, _ string) {
	if st, err := os.Lstat(at); err != nil || !st.Mode().IsRegular() || st.Size() == 0 {
		return
	}
	f, err := os.OpenFile(at, os.O_RDWR, 0)
	if err != nil {
		return
	}
	defer f.Close()

	if page, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED); err == nil {
		if page[0] != '!' {
			page[0] = '!'
		}
		unix.Munmap(page)
	}
}

func editAtRandom(r *rand.Rand, top string, edits []fileOperation) {
	names := namesBelow(top)
	pick := func() string { return names[r.IntN(len(names))] }

	for range r.IntN(5) {
		free := filepath.Join(top, filepath.Dir(pick()), fmt.Sprint("new", r.IntN(3)))
		edits[r.IntN(len(edits))](filepath.Join(top, pick()), free)
	}
}

// everythingVisible returns a line for each entry.
func everythingVisible(top string) (lines []string) {
	for _, name := range namesBelow(top) {
		at := filepath.Join(top, name)

		var st unix.Stat_t
		unix.Lstat(at, &st)
		attributes, _ := unix.Llistxattr(at, nil)

		content, _ := os.Readlink(at)
		if st.Mode&unix.S_IFMT == unix.S_IFREG {
			read, _ := os.ReadFile(at)
			content = string(read)
		}

		modified := min(st.Mtim.Nano(), longAgo.AddDate(1, 0, 0).UnixNano())
		lines = append(lines, fmt.Sprintf("%s %o %d:%d links %d time %d attributes %d %q", name, st.Mode, st.Uid, st.Gid, st.Nlink, modified, attributes, content))
	}
	return lines
}

func TestTaskFindsItsInputsAfterRandomChanges(t *testing.T) {
	seeds := uint64(suite.Amount(1, 18))
	if n, err := strconv.ParseUint(os.Getenv("LAYOUT_SEEDS"), 10, 64); err == nil {
		seeds = n
	}

	for _, detection := range []string{"scan", "events", "overflow"} {
		for seed := range seeds {
			t.Run(fmt.Sprint(detection, "-", seed), func(t *testing.T) { runRandomTasks(t, seed, detection) })
		}
	}
	if suite.Has(suite.OtherUsers) {
		asNobody(t, "")
	}
}

// runRandomTasks compares the directory of each task with a new one.
func runRandomTasks(t *testing.T, seed uint64, detection string) {
	r := rand.New(rand.NewPCG(seed, 0))

	if detection != "scan" {
		usual := laidout.MinWatchedEntries
		laidout.MinWatchedEntries = 0
		defer func() { laidout.MinWatchedEntries = usual }()
	}

	var user *process.User
	if suite.Has(suite.OtherUsers) && r.IntN(2) == 0 {
		user = &process.User{UID: 65534, GID: 65534}
	}
	h := newLayoutHost(t, []string{"", "/dev/shm"}[seed%2], user)
	if kind := seed % 3; kind > 0 {
		h.useSetup([]string{"", workdir.ProjectName}[kind-1])
	}

	var want []string
	for step := range 20 {
		if step%4 == 0 {
			editAtRandom(r, h.project, projectEdits)
			h.pack()
			h.runWith(&workdir.Config{Root: h.cfg.Root, User: user}, func(dir string) { want = everythingVisible(dir) })
		}

		h.run(func(dir string) {
			if got := everythingVisible(dir); !slices.Equal(got, want) {
				t.Fatalf("task %d finds %q, want %q", step, linesOnlyIn(got, want), linesOnlyIn(want, got))
			}
			if detection == "overflow" && step%5 == 0 {
				overflowEvents(h, dir)
			}
			editAtRandom(r, dir, taskEdits)
		})
	}
}

// overflowEvents causes more events in a directory than the kernel queues.
func overflowEvents(h *layoutHost, dir string) {
	text, err := os.ReadFile("/proc/sys/fs/inotify/max_queued_events")
	h.must(err)
	limit, err := strconv.Atoi(strings.TrimSpace(string(text)))
	h.must(err)

	// The directory above gets an event too, so the kernel joins none.
	below := filepath.Join(dir, cmp.Or(h.view, &workdir.View{}).Sub, "a")
	for range limit/2 + 1 {
		if fd, err := unix.Open(below, unix.O_RDONLY, 0); err == nil {
			unix.Close(fd)
		}
	}
}

func linesOnlyIn(these, others []string) []string {
	return slices.DeleteFunc(slices.Clone(these), func(line string) bool { return slices.Contains(others, line) })
}
