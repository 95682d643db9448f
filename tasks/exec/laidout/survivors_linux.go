package laidout

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks/exec/internal/proctable"
	"github.com/scagent/scagent/tasks/exec/process"
)

// Package process kills all of a task's processes that it can find. Others may survive, such as a
// process that a service started for the task. If a survivor has a file or directory open, it could
// interfere with the next task.
const isSupported = true

// outsideNamespace is the id that /proc shows for a parent or a group in another namespace.
const outsideNamespace = "0"

// processList knows which processes ran before a task.
type processList struct {
	start   proctable.Moment
	dir     string      // the task's directory with symbolic links resolved, or "" if unknown
	counter *pidCounter // nil unless /proc hides processes
}

// listProcesses notes which processes are running. Call it before starting a task in dir.
func listProcesses(dir string) processList {
	var list processList
	if _, isShown := readStat("1"); !isShown {
		list.counter = readPIDCounter()
	}

	list.dir, _ = filepath.EvalSymlinks(dir)
	list.start = proctable.Now()
	return list
}

// has reports whether a process ran before the task.
func (before processList) has(pid string) bool {
	id, err := strconv.Atoi(pid)
	return err == nil && proctable.IsOlder(id, before.start)
}

// findSurvivors examines the processes that have started since listProcesses. isUsed means that one
// of them is using the task's directory, which is now at dir. isUnknown means that one of them may
// come from the task, and its open files can't be inspected. A nil user means the agent's user.
func (before processList) findSurvivors(dir string, user *process.User) (isUsed, isUnknown bool) {
	newer, isComplete := proctable.Since(before.start)
	dir, err := filepath.EvalSymlinks(dir)
	isUnknown = !isComplete || err != nil

	ofOtherTasks := map[int]bool{}
	for p := range newer {
		if before.worksForOtherTask(p, dir) {
			ofOtherTasks[p.PID] = true
			continue
		}

		pid := strconv.Itoa(p.PID)
		if isOwnFork(pid) {
			continue
		}

		if _, err := os.Readlink("/proc/" + pid + "/cwd"); errors.Is(err, fs.ErrPermission) {
			isUnknown = isUnknown || before.mayComeFromTask(pid, userID(user))
		} else if uses("/proc/"+pid, dir+"/") {
			return true, false
		}
	}

	if before.counter != nil && !isUnknown {
		isUnknown = before.counter.mayHaveHiddenSurvivor(ofOtherTasks)
	}
	return false, isUnknown
}

// worksForOtherTask reports whether a process belongs to a task that is still running, and wasn't
// working in this task's directory when a search first encountered it. The second check matters
// because another task's server, such as a compiler cache, may have started the process on behalf
// of this task.
func (before processList) worksForOtherTask(p *proctable.Process, dir string) bool {
	if !p.IsOfRunningProgram() {
		return false
	}

	first := p.FirstDir() + "/"
	return !strings.HasPrefix(first, before.dir+"/") && !strings.HasPrefix(first, dir+"/")
}

// mayComeFromTask reports whether a new process could have access to the directory of a task that
// ran as uid.
//
// The directory's mode admits only that user, so another user's process must have inherited its
// access, for example through sudo. Such a process either descends from a process of the task's
// user, or has been adopted by process 1.
func (before processList) mayComeFromTask(pid string, uid uint32) bool {
	if !isStranger(pid) {
		return false
	}

	for at := pid; at != outsideNamespace; {
		if hasUser(at, uid) {
			return true
		}
		if before.has(at) {
			return false
		}

		stat, exists := readStat(at)
		if !exists { // an ancestor has just exited, leaving it an orphan
			return at != pid
		}
		if stat.parent == "1" && before.lacksGroup(stat.group) {
			return true
		}
		at = stat.parent
	}
	return false
}

// lacksGroup reports whether a process group may have been created after the list was made, as all
// of the task's groups were.
func (before processList) lacksGroup(group string) bool {
	return group != outsideNamespace && !before.has(group)
}

// hasUser reports whether uid is the real, effective, saved or file system user of a process.
func hasUser(pid string, uid uint32) bool {
	return slices.Contains(fieldsAfter("Uid:", "/proc/"+pid+"/status"), strconv.FormatUint(uint64(uid), 10))
}

// fieldsAfter returns the fields of the first line of a file that begins with a label, or nil.
func fieldsAfter(label, file string) []string {
	text, _ := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		if rest, found := strings.CutPrefix(line, label); found {
			return strings.Fields(rest)
		}
	}
	return nil
}

// isOwnFork reports whether pid is a child that this process has forked and that hasn't called exec
// yet. Until it does, the child has this process's name and open files.
func isOwnFork(pid string) bool {
	stat, _ := readStat(pid)
	if stat.parent != strconv.Itoa(os.Getpid()) {
		return false
	}

	own, _ := readStat("self")
	return stat.name == own.name
}

type processStat struct {
	name, parent, group string
	isKernelThread      bool
}

func readStat(pid string) (_ processStat, exists bool) {
	const kernelThread = 0x200000

	text, _ := os.ReadFile("/proc/" + pid + "/stat")
	begin, end := bytes.IndexByte(text, '('), bytes.LastIndexByte(text, ')')
	fields := strings.Fields(string(text[end+1:]))
	if begin < 0 || end < begin || len(fields) < 7 {
		return processStat{}, false
	}

	flags, _ := strconv.ParseUint(fields[6], 10, 64)
	return processStat{
		name:           string(text[begin+1 : end]),
		parent:         fields[1],
		group:          fields[2],
		isKernelThread: flags&kernelThread != 0,
	}, true
}

// isStranger reports whether a process exists, and descends neither from this process nor from a
// kernel thread.
func isStranger(pid string) bool {
	for at := pid; at != strconv.Itoa(os.Getpid()); {
		stat, exists := readStat(at)
		switch {
		case !exists: // it has ended, or is the parent of process 1
			return at != pid
		case stat.isKernelThread:
			return false
		}
		at = stat.parent
	}
	return false
}

// uses reports whether the process at proc has its working directory, an open file or a mapped file
// below prefix. It ignores errors, which mean that the process has ended.
func uses(proc, prefix string) bool {
	leadsInside := func(link string) bool {
		target, _ := os.Readlink(proc + link)
		return strings.HasPrefix(target+"/", prefix)
	}
	if leadsInside("/cwd") || slices.ContainsFunc(namesIn(proc+"/fd"), func(fd string) bool { return leadsInside("/fd/" + fd) }) {
		return true
	}

	mapped, _ := os.ReadFile(proc + "/maps")
	return bytes.Contains(mapped, []byte(prefix))
}

func namesIn(dir string) []string {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()

	names, _ := f.Readdirnames(-1)
	return names
}
