// Longtask is the command that long chaos tasks run:
//
//	longtask DIR STEPS
//
// It reads the file input, takes a number of steps, prints a line for each, and writes the file result. It saves its
// progress in the file state, each second and at SIGTERM, and continues from that file.
//
// It records what it does in two files of DIR, which no fault affects. The file truth gets the lines of package task.
// The file steps gets `TASKID ATTEMPT NODE UNIXNANO` after each step.
package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/scagent/scagent/test/chaos/steps"
)

const stepsPerSave = int(time.Second / steps.Duration)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "longtask:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 2 {
		return errors.New("want the arguments DIR STEPS")
	}
	dir := args[0]
	total, err := strconv.Atoi(args[1])
	if err != nil {
		return err
	}

	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM, os.Interrupt)

	truth := filepath.Join(dir, "truth")
	if err := record(truth, fmt.Sprint(os.Getpid(), " start")); err != nil {
		return err
	}
	err = work(filepath.Join(dir, "steps"), total, stop)
	return errors.Join(err, record(truth, fmt.Sprint(os.Getpid(), " end")))
}

// work takes the remaining steps, unless a signal arrives.
func work(log string, total int, stop <-chan os.Signal) error {
	state, err := load()
	if err != nil {
		return err
	}

	for state.Step < total {
		select {
		case <-time.After(steps.Duration):
		case s := <-stop:
			return errors.Join(fmt.Errorf("stopped by %v", s), save(state))
		}

		state = state.Next()
		fmt.Print(state.Line())
		if err := record(log, os.Getenv("SCAGENT_NODE")); err != nil {
			return err
		}

		if state.Step%stepsPerSave != 0 {
			continue
		}
		if err := save(state); err != nil {
			return err
		}
	}
	return os.WriteFile("result", state.File(), 0o644)
}

func load() (steps.State, error) {
	saved, err := os.ReadFile("state")
	if errors.Is(err, fs.ErrNotExist) {
		input, err := os.ReadFile("input")
		return steps.Begin(input), err
	}
	if err != nil {
		return steps.State{}, err
	}
	return steps.Parse(saved)
}

func save(s steps.State) error {
	if err := os.WriteFile("state.new", s.File(), 0o644); err != nil {
		return err
	}
	return os.Rename("state.new", "state")
}

// record appends a line about this attempt to a file, with one write.
func record(path, what string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}

	_, err = fmt.Fprintln(f, os.Getenv("SCAGENT_TASK_ID"), os.Getenv("SCAGENT_ATTEMPT"), what, time.Now().UnixNano())
	return errors.Join(err, f.Close())
}
