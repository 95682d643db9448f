//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// fault is something that happens to a machine with its own disk.
type fault struct {
	// strike returns when the machine works again. ended is closed when the user's command has ended.
	strike func(ctx context.Context, m *machine, ended <-chan struct{}) error

	// telling is a mishap.at that every trial includes.
	telling float64
}

var faults = map[string]fault{
	"killed-agent": {killAgent, afterJob},
	"power-cut":    {cutPower, afterJob},
	"full-disk":    {fillDisk, 0},
}

// mishap is a fault that strikes during a step.
type mishap struct {
	fault    fault
	onWorker bool    // otherwise on the user's host
	at       float64 // when, as a fraction of the time that the last job took
}

// afterJob is the mishap.at of a fault that strikes as soon as the command has ended.
var afterJob = math.Inf(1)

func (m *mishap) String() string {
	host := "the user's host"
	if m.onWorker {
		host = "the worker"
	}

	if m.at == afterJob {
		return "the fault strikes " + host + " after the command"
	}
	return fmt.Sprintf("the fault strikes %s after %.0f%% of the usual time", host, 100*m.at)
}

// during calls run, and lets the fault strike. It returns when both are over.
func (m *mishap) during(ctx context.Context, p *pool, usual time.Duration, run func()) error {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		run()
	}()

	var due <-chan time.Time
	if m.at != afterJob {
		due = time.After(time.Duration(m.at * float64(usual)))
	}
	select {
	case <-due:
	case <-ended:
	}

	victim := p.user
	if m.onWorker {
		victim = p.worker
	}
	if err := m.fault.strike(ctx, victim, ended); err != nil {
		p.stop() // or the command might never end
		<-ended
		return fmt.Errorf("%s: %w", m, err)
	}

	<-ended
	return p.awaitWorker(ctx)
}

func killAgent(_ context.Context, m *machine, _ <-chan struct{}) error {
	m.stopAgent()
	return m.startAgent()
}

// fullDiskTime is how long a disk stays full if the command waits for space.
const fullDiskTime = 5 * time.Second

func fillDisk(_ context.Context, m *machine, ended <-chan struct{}) error {
	filler, err := os.Create(m.Path(filepath.Join(m.lab.home, "filler")))
	if err != nil {
		return err
	}
	defer filler.Close()

	var size int64
	for piece := diskBytes; piece >= 4096; {
		switch err := unix.Fallocate(int(filler.Fd()), 0, size, piece); {
		case err == nil:
			size += piece
		case errors.Is(err, unix.ENOSPC):
			piece /= 2
		default:
			return fmt.Errorf("fill the disk: %w", err)
		}
	}

	select {
	case <-ended:
	case <-time.After(fullDiskTime):
	}

	// ext4 counts the blocks as free only once it has committed the change.
	return errors.Join(filler.Truncate(0), filler.Sync(), os.Remove(filler.Name()))
}

// These are EXT4_IOC_SHUTDOWN and its flag that drops all that hasn't reached the disk.
const (
	shutDownFileSystem = 0x8004587d
	withoutFlush       = 2
)

// cutPower ends all processes of a machine, and loses what they haven't synced.
func cutPower(ctx context.Context, m *machine, _ <-chan struct{}) error {
	// No process may live to see the errors of the disk.
	if _, err := m.signalAll(syscall.SIGSTOP); err != nil {
		return err
	}

	disk, err := os.Open(m.Path(m.lab.home))
	if err != nil {
		return err
	}
	err = unix.IoctlSetPointerInt(int(disk.Fd()), shutDownFileSystem, withoutFlush)
	disk.Close()
	if err != nil {
		return fmt.Errorf("shut down the disk: %w", err)
	}

	if err := m.switchOff(ctx); err != nil {
		return err
	}
	if err := m.Run("mount -o loop " + quote(m.image) + " ~"); err != nil {
		return err
	}

	const newBoot = "echo %[1]s >/run/%[1]s && mount --bind /run/%[1]s /proc/sys/kernel/random/boot_id"
	if err := m.Run(fmt.Sprintf(newBoot, rand.Text())); err != nil {
		return err
	}
	return m.startAgent()
}
