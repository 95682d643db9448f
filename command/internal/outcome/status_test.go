package outcome

import (
	"io"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/tasks"
)

func TestExitStatusOfOneTarget(t *testing.T) {
	for _, c := range []struct {
		name   string
		task   api.TaskStatus
		status int
		text   string
	}{
		{"done", api.TaskStatus{State: tasks.StateDone}, 0, ""},
		{"own status", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 3, Error: "exit status 3"}, 3, "exit 3"},
		{"full disk", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 1, Cause: &tasks.Cause{Code: tasks.CauseDiskFull}}, 1, "exit 1 (the worker's disk was full)"},
		{"own status 130", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 130}, 130, "exit 130"},
		{"status of windows", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 256}, 255, "exit 256"},
		{"killed", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Signalled, Signal: "SIGKILL"}, 137, "signal SIGKILL"},
		{"segfault", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Signalled, Signal: "SIGSEGV"}, 139, "signal SIGSEGV"},
		{"realtime signal", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Signalled, Signal: "signal 34"}, 162, "signal 34"},
		{"signal nobody knows", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Signalled, Signal: "\x1b"}, 255, `signal \x1b`},
		{"timeout", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Timeout, Signal: "SIGKILL", Error: "timed out after 1s"}, 124, "timed out after 1s"},
		{"not executable", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.NotExecutable, ExitCode: 126, Error: "permission denied"}, 126, "exit 126: permission denied"},
		{"not found", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.NotFound, ExitCode: 127}, 127, "exit 127"},
		{"threw", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Failed, Error: "no"}, 1, "no"},
		{"panicked", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Panic, Error: "panic: x"}, 1, "panic: x"},
		{"cancelled", api.TaskStatus{State: tasks.StateCancelled, Reason: tasks.Cancelled}, 130, "cancelled"},
		{"refused", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Refused, Error: "kind git"}, 125, "kind git"},
		{"no such function", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.NoFunction}, 125, "refused"},
		{"never reached", api.TaskStatus{State: tasks.StateLost, Reason: tasks.NeverReached, Error: "never reached: x"}, 125, "x"},
		{"lost", api.TaskStatus{State: tasks.StateLost, Reason: tasks.Lost}, 125, "lost while running"},
		{"poison", api.TaskStatus{State: tasks.StateLost, Reason: tasks.Poison}, 125, "lost while running"},
		{"internal", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Internal, Error: "disk\nfull"}, 125, `internal error: disk\nfull`},
		{"failed without a reason", api.TaskStatus{State: tasks.StateFailed}, 125, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := ExitStatus(&c.task); got != c.status {
				t.Errorf("exitOne = %d, want %d", got, c.status)
			}
			if got := FailureText(&c.task); c.text != "" && got != c.text {
				t.Errorf("failureText = %q, want %q", got, c.text)
			}
		})
	}
}

func TestLinesOfSeveralTargetsSayHowEachEnded(t *testing.T) {
	for want, task := range map[string]api.TaskStatus{
		"exit 3":                  {Reason: tasks.Exit, ExitCode: 3},
		"signal SIGKILL":          {Reason: tasks.Signalled, Signal: "SIGKILL"},
		"timeout after 1s":        {Reason: tasks.Timeout, Error: "timed out after 1s"},
		"refused: why":            {Reason: tasks.Refused, Error: "why"},
		"never reached: why":      {Reason: tasks.NeverReached, Error: "why"},
		"lost while running: why": {Reason: tasks.Lost, Error: "why"},
	} {
		var report strings.Builder
		endings := Endings{Several: true}
		endings.Add(0, "n2", &task, nil)
		endings.Report(cmdmsg.Printer{Writer: func() io.Writer { return &report }})

		if want = "scagent: error: n2: " + want + "\n"; report.String() != want {
			t.Errorf("the report is %q, want %q", report.String(), want)
		}
	}
}

func TestLastLinePrecedesHints(t *testing.T) {
	task := &api.TaskStatus{Reason: tasks.Failed, Error: "what; hint: remedy", LastLine: "last"}
	if got, want := CauseAndLine(task), "what: last; hint: remedy"; got != want {
		t.Errorf("CauseAndLine = %q, want %q", got, want)
	}
}

func TestStatusOfWindowsGetsMessage(t *testing.T) {
	for code, want := range map[int]bool{3: false, 255: false, 256: true, -1073741819: true} {
		task := &api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: code}
		if got := needsMessage(task, false); got != want {
			t.Errorf("needsMessage(exit %d) = %v; want %v", code, got, want)
		}
	}
}

func TestExitStatusOfSeveralTargets(t *testing.T) {
	good := api.TaskStatus{State: tasks.StateDone}
	bad := api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 7}
	gone := api.TaskStatus{State: tasks.StateLost, Reason: tasks.Lost}
	cancelled := api.TaskStatus{State: tasks.StateCancelled, Reason: tasks.Cancelled}
	for _, c := range []struct {
		name   string
		counts map[*api.TaskStatus]int
		want   int
	}{
		{"none", nil, 0},
		{"all good", map[*api.TaskStatus]int{&good: 300}, 0},
		{"some", map[*api.TaskStatus]int{&good: 3, &bad: 2, &gone: 1}, 3},
		{"a hundred", map[*api.TaskStatus]int{&bad: 100}, 100},
		{"more", map[*api.TaskStatus]int{&bad: 101}, 101},
		{"many more", map[*api.TaskStatus]int{&bad: 300}, 101},
		{"cancelled", map[*api.TaskStatus]int{&good: 1, &cancelled: 2}, 130},
	} {
		t.Run(c.name, func(t *testing.T) {
			var n Tally
			for task, times := range c.counts {
				for range times {
					n.Add(task)
				}
			}
			if got := n.ExitStatus(); got != c.want {
				t.Errorf("exit = %d, want %d", got, c.want)
			}
		})
	}
}

// The numbers of POSIX and of Linux on most machines.
func TestSignalNumbers(t *testing.T) {
	for name, want := range map[string]int{"SIGHUP": 1, "SIGINT": 2, "SIGQUIT": 3, "SIGABRT": 6, "SIGIOT": 6, "SIGKILL": 9, "SIGUSR1": 10,
		"SIGSEGV": 11, "SIGUSR2": 12, "SIGPIPE": 13, "SIGALRM": 14, "SIGTERM": 15, "SIGSTOP": 19, "SIGXCPU": 24, "SIGIO": 29, "SIGPOLL": 29,
		"SIGSYS": 31, "signal 64": 64, "signal 999": 127, "KILL": 127, "": 127} {
		if got := SignalNumber(name); got != want {
			t.Errorf("signalNumber(%q) = %d, want %d", name, got, want)
		}
	}
}

func TestExitByOverlayIsExplained(t *testing.T) {
	const advice = "exit status 1; try -setup-copy"
	cause := &tasks.Cause{Code: tasks.CauseOverlay}
	task := &api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 1, Error: advice, Cause: cause}

	if got := FailureText(task); got != advice || !needsMessage(task, false) {
		t.Errorf("FailureText = %q, shown: %t; want %q, shown", got, needsMessage(task, false), advice)
	}
}

func TestOverlayAdviceDoesNotRepeatSetupWarning(t *testing.T) {
	const advice = "exit status 1; try -setup-copy"
	cause := &tasks.Cause{Code: tasks.CauseOverlay, SetupWarning: "a warning"}
	task := &api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 1, Error: advice + "; a warning", Cause: cause}

	if got := FailureText(task); got != advice {
		t.Errorf("FailureText = %q, want %q", got, advice)
	}
}

func TestFailedMountDoesNotBlameASetup(t *testing.T) {
	task := &api.TaskStatus{State: tasks.StateFailed, Reason: tasks.SetupFailed, Error: "cannot mount /d", Cause: &tasks.Cause{Code: tasks.CauseNoMount}}
	if got := FailureText(task); got != task.Error {
		t.Errorf("FailureText = %q, want %q", got, task.Error)
	}
}

func TestCtrlCInTheTasksTerminalIsNoError(t *testing.T) {
	for _, c := range []struct {
		hasTerminal  bool
		signal, want string
	}{
		{true, "SIGINT", ""},
		{true, "SIGKILL", "scagent: error: h2: signal SIGKILL\n"},
		{false, "SIGINT", "scagent: error: h2: signal SIGINT\n"},
	} {
		var report strings.Builder
		endings := Endings{HasTerminal: c.hasTerminal}
		endings.Add(0, "h2", &api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Signalled, Signal: c.signal}, nil)
		endings.Report(cmdmsg.Printer{Writer: func() io.Writer { return &report }})

		if report.String() != c.want {
			t.Errorf("%s, in a terminal: %t; the report is %q, want %q", c.signal, c.hasTerminal, report.String(), c.want)
		}
	}
}
