package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// afterwork is how long work may continue in the background after a measurement, and still counts for it.
const afterwork = time.Second

// asProcessorTime returns a row that measures the processor time of all processes that the bench has started. Other
// work on the machine changes that less than it changes a rate. The first run includes the start of servers.
func asProcessorTime(r row) row {
	r.unit = "ms CPU"
	r.less = true
	for i, p := range r.parties {
		r.parties[i].measure = func(ctx context.Context) (float64, error) {
			before := cpuOfDescendants()
			if _, err := p.measure(ctx); err != nil {
				return 0, err
			}

			time.Sleep(afterwork)
			return ms(cpuOfDescendants() - before), nil
		}
	}
	return r
}

// cpuOfDescendants returns the processor time of the running and the ended processes below this one.
func cpuOfDescendants() time.Duration {
	var ended syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_CHILDREN, &ended) // fails only for wrong arguments
	sum := time.Duration(ended.Utime.Nano() + ended.Stime.Nano())

	for _, pid := range descendants(os.Getpid()) {
		used, _ := cpuWithChildren(pid) // it may have ended
		sum += used
	}
	return sum
}

func descendants(pid int) (pids []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		text, _ := os.ReadFile(list) // the thread may have ended
		for _, field := range strings.Fields(string(text)) {
			child, _ := strconv.Atoi(field)
			pids = append(pids, child)
			pids = append(pids, descendants(child)...)
		}
	}
	return pids
}
