package laidout

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Package process kills all processes of a task that it can find. Others may survive, such as one that a service has started for
// the task. With an open file or directory, it could reach the next task.
const findsSurvivors = true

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

// survivorMayUse reports whether a process that has started since the list uses a directory.
func (before processList) survivorMayUse(dir string) bool {
	now := listProcesses()
	dir, err := filepath.EvalSymlinks(dir)
	if before == nil || now == nil || err != nil {
		return true
	}

	for pid := range now {
		if !before[pid] && uses("/proc/"+pid, dir+"/") {
			return true
		}
	}
	return false
}

// uses ignores errors: the process has ended, or belongs to another user.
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
