//go:build !linux

package guest

import (
	"errors"
	"runtime"
	"time"

	"github.com/shirou/gopsutil/v4/cpu"
)

func hostTimes() (times, error) {
	list, err := cpu.Times(false)
	if err != nil {
		return times{}, err
	}
	if len(list) == 0 {
		return times{}, errors.New("the system reports no processor times")
	}

	t := list[0]
	busy := time.Duration((t.User + t.Nice + t.System) * float64(time.Second))
	idle := time.Duration(t.Idle * float64(time.Second))
	return times{cpus: runtime.NumCPU(), all: busy + idle, busy: busy}, nil
}
