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
)

// Package process kills all processes of a task that it can find. Others may survive, such as one that a service has started for
// the task. With an open file or directory, it could reach the next task.
const isSupported = true

// processList has the processes that ran before a task. It is nil if they cannot be listed.
type processList map[string]bool

func listProcesses() processList {
	names := namesIn("/proc")
	if len(names) == 0 {
		return nil
	}

	list := make(processList, len(names))
	for _, name := range names {
		if name[0] >= '1' && name[0] <= '9' {
			list[name] = true
		}
	}
	return list
}

// findSurvivors reports whether a process that has started since the list uses a directory, or does not show what it uses.
func (before processList) findSurvivors(dir string) (isUsed, isUnknown bool) {
	now := listProcesses()
	dir, err := filepath.EvalSymlinks(dir)
	if before == nil || !now["1"] || err != nil { // the option hidepid hides the processes of others
		isUnknown = true
	}

	for pid := range now {
		if before[pid] || isOwnFork(pid) {
			continue
		}

		if _, err := os.Readlink("/proc/" + pid + "/cwd"); errors.Is(err, fs.ErrPermission) {
			isUnknown = isUnknown || isStranger(pid)
		} else if uses("/proc/"+pid, dir+"/") {
			return true, false
		}
	}
	return false, isUnknown
}

// isOwnFork reports whether this process has started another one that has not yet executed its program. Until then, that has the
// name and the open files of this one.
func isOwnFork(pid string) bool {
	stat, _ := readStat(pid)
	if stat.parent != strconv.Itoa(os.Getpid()) {
		return false
	}

	own, _ := readStat("self")
	return stat.name == own.name
}

type processStat struct {
	name, parent   string
	isKernelThread bool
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
	return processStat{name: string(text[begin+1 : end]), parent: fields[1], isKernelThread: flags&kernelThread != 0}, true
}

// isStranger reports whether a process runs, and descends neither from this one nor from a thread of the kernel.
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

// uses ignores errors, which say that the process has ended.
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
