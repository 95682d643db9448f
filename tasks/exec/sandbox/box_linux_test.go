package sandbox_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestChangesAreMergedAndSpareTheLowerDirectory(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		for _, name := range []string{"kept", "changed", "removed", "input"} {
			p.write("lower/"+name, "lower\n", 0o644)
		}
		p.write("upper/input", "upper\n", 0o644)

		p.prints(tool(b, "cat "+b.Inside()+"/kept", "cat input", "write changed new", "rm removed"), "lower\nupper\n")
		p.prints(tool(b, "ls *", "cat changed"), "[changed input kept]\nnew\n")

		p.has(b.Merged()+"/kept", "lower\n")
		p.has(b.Merged()+"/changed", "new\n")
		p.has(b.Merged()+"/removed", "")
		p.has(p.dir+"/lower/changed", "lower\n")
		p.has(p.dir+"/lower/removed", "lower\n")

		if mounts, _ := os.ReadFile("/proc/self/mountinfo"); strings.Contains(string(mounts), p.dir) {
			p.Errorf("the agent sees a mount of the task:\n%s", mounts)
		}
	})
}

func TestProgramHasOnlyItsUserAndItsStreams(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		uid := os.Getuid()
		if uid == 0 {
			uid = nobody
		}

		none := ": 0000000000000000"
		p.mentions(tool(b, "cat /proc/self/status"), fmt.Sprintf("Uid: %d %[1]d %[1]d %[1]d", uid), "CapPrm"+none, "CapInh"+none, "CapAmb"+none)

		plain := tool(nil, "ls /proc/self/fd/*")
		plain.Dir = "/"
		_, files := p.run(plain, nil)
		if _, got := p.run(tool(b, "ls /proc/self/fd/*"), nil); len(got) > len(files) {
			p.Errorf("the program has the files %s, and %s without a box", got, files)
		}
	})
}

func TestArgumentsArriveUnchanged(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		large := strings.Repeat("x", 100_000)
		p.prints(tool(b, "say \xff\xfe", "say "+large, "say "+large, "say "+large), "\xff\xfe\n"+strings.Repeat(large+"\n", 3))
	})
}

func TestStatusAndSignalAreReportedAsSuch(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		if ex, _ := p.run(tool(b, "exit 137"), nil); ex.Status != 137 || ex.Signal != "" {
			p.Errorf("exit 137: %+v", ex)
		}
		if ex, _ := p.run(tool(b, "die"), nil); ex.Status != 0 || ex.Signal != "SIGKILL" {
			p.Errorf("SIGKILL: %+v", ex)
		}
	})
}

func TestProgramThatCannotStartIsExplained(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		p.write("lower/data", "text", 0o644)
		p.write("lower/script", "#!/no/such\n", 0o755)

		for _, c := range []struct {
			program string
			status  int
			text    string
		}{
			{"missing", 127, "no such program in the PATH"},
			{"./missing", 127, "no such program"},
			{"./data", 126, "isn't executable"},
			{"./script", 126, "can't run ./script: its interpreter"},
		} {
			s := tool(b)
			s.Argv[0] = c.program

			var e *process.Error
			_, err := process.Run(p.Context(), s)
			if !errors.As(err, &e) || e.Status() != c.status || !strings.Contains(e.Text, c.text) {
				p.Errorf("%s: %#v; want %d and %q", c.program, err, c.status, c.text)
			}
		}
	})
}

func TestFailedMountIsAFaultOfTheStart(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		b.Overlay.Lower = []string{p.dir + "/missing"}

		var e *process.Error
		_, err := process.Run(p.Context(), tool(b))
		if !errors.As(err, &e) || e.Fault != tasks.FaultStart || e.Status() != 0 || !strings.Contains(e.Text, "/missing") {
			p.Errorf("Run = %#v", err)
		}
	})
}

func TestLimitsHold(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		s := tool(b, "cat /proc/self/limits")
		s.Limits = process.Limits{OpenFiles: 33, FileBytes: 4444, Memory: 1 << 40}
		p.mentions(s, "open files 33 33", "file size 4444 4444", "data size 1099511627776")
	})
}

func TestInterruptReachesTheProgram(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		s := tool(b, "catch", "say ready", "signal", "exit 3")
		if ex, out := p.run(s, &tasks.StopError{Reason: tasks.StopInterrupt}); ex.Status != 3 || out != "ready\ninterrupt\n" {
			p.Errorf("printed %q: %+v", out, ex)
		}
	})
}

func TestKilledProgramKeepsItsCPUTime(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		s := p.withNets(tool(b, "burn", "say ready", "sleep 5m"))
		if ex, _ := p.run(s, &tasks.StopError{Reason: tasks.StopKill}); ex.Signal != "SIGKILL" || ex.User+ex.System < burnt {
			p.Errorf("%+v", ex)
		}
	})
}

func TestProbesLeaveNothing(t *testing.T) {
	p := newPlace(t)
	p.image()
	if left, _ := filepath.Glob(p.dir + "/.probe*"); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
}

// The binary belongs to the user, as after an installation into the home directory.
func TestAllHoldsForAnOrdinaryUser(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("the other tests show it")
	}
	suite.Long(t)

	p := newPlace(t)
	binary, err := os.ReadFile("/proc/self/exe")
	must(t, err)
	p.write("test", string(binary), 0o755)

	c := exec.Command(p.dir+"/test", "-test.v")
	c.Dir = p.dir
	c.Env = append(c.Environ(), "SCAGENT_TEST_NO_SKIP=") // the user lacks the abilities of root
	c.SysProcAttr = &syscall.SysProcAttr{Credential: taskUser().Credential()}
	out, err := c.CombinedOutput()
	t.Logf("%s", out)
	must(t, err)
}
