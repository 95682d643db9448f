package guest

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// clockTick is the unit of the times in /proc/stat.
const clockTick = 10 * time.Millisecond

func hostTimes() (times, error) {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return times{}, err
	}
	return parseStat(string(b))
}

// parseStat reads the text of /proc/stat. Time that a hypervisor has withheld is not part of the result.
func parseStat(text string) (times, error) {
	var user, nice, system, idle, iowait, irq, softirq int64
	if _, err := fmt.Sscanf(text, "cpu %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &iowait, &irq, &softirq); err != nil {
		return times{}, fmt.Errorf("/proc/stat: %w", err)
	}

	// Interrupts belong to no program, and the tasks may have caused them.
	busy := time.Duration(user+nice+system) * clockTick
	rest := time.Duration(idle+iowait+irq+softirq) * clockTick
	return times{cpus: strings.Count(text, "\ncpu"), all: busy + rest, busy: busy}, nil
}
