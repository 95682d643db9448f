package worker

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/wire"
)

// Some tasks stop their own agent: systemctl restart scagent, reboot, an upgrade of the package. Such a task
// must not be started again, because it would stop the agent each time.

// suspicion says whether a task has caused the stop of its agent.
type suspicion uint8

const (
	notTheCause   suspicion = iota // the task is run again
	maybeTheCause                  // the task ends as lost
	theCause                       // the task is done when the agent is back
)

// suspectAge is how recently a task must have started to be suspected of stopping its agent.
const suspectAge = 10 * time.Second

var (
	packageManagers = []string{"dpkg", "rpm", "apk"}
	// stoppers are the programs that stop agents. rc-service becomes openrc-run.sh.
	stoppers = append([]string{"systemctl", "service", "rc-service", "openrc-run.sh", "reboot", "shutdown", "poweroff"}, packageManagers...)
)

// suspicionOf decides whether t, which was running when its agent was told to stop, caused the
// stop. programs lists the programs from stoppers that are among its processes, and age is how long
// it has run.
func suspicionOf(t *tasks.Task, programs []string, age time.Duration) suspicion {
	runsPrograms := t.Kind == tasks.Command || t.Kind == tasks.File || t.Kind == tasks.Git
	switch {
	case len(programs) > 0:
		return theCause
	case t.Bound && age < suspectAge && runsPrograms:
		return maybeTheCause
	}
	return notTheCause
}

// BeginStop is the first step of an orderly shutdown, before Drain and Stop. It identifies the
// tasks that caused the shutdown, while their programs are still running. It interrupts the ones
// that are waiting for the agent to exit, because Drain would wait for them in vain. Package
// managers don't wait, and must not be interrupted.
func (w *Worker) BeginStop() {
	w.noteStop() // before the slow search for programs

	running := w.cfg.Running(stoppers)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.draining = true
	w.giveBackWaitingLocked()

	for _, a := range w.attempts {
		if a.phase != wire.Running || a.stop.hasBegun() {
			continue
		}

		programs := running[a.key.Task.String()]
		if len(a.task.Argv) > 0 { // the service manager may have ended the processes together with the agent
			if main := filepath.Base(a.task.Argv[0]); slices.Contains(stoppers, main) && !slices.Contains(programs, main) {
				programs = append(programs, main)
			}
		}
		a.suspicion = suspicionOf(a.task, programs, time.Since(a.began))
		if a.suspicion != theCause {
			continue
		}

		w.cfg.log().Info("worker: a task stops this agent", "task", a.key.Task, logs.Quoted("programs", programs))
		isPackageManager := func(program string) bool { return slices.Contains(packageManagers, program) }
		if !slices.ContainsFunc(programs, isPackageManager) {
			a.stopLocked(byShutdown, tasks.StopCancel)
		}
	}
}
