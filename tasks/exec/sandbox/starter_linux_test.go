package sandbox_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// children returns the name of each child of this process, by its id.
func children() map[int]string {
	names := map[int]string{}
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		var pid, parent int
		var name, state string

		text, _ := os.ReadFile(file)
		fmt.Sscan(string(text), &pid, &name, &state, &parent)
		if parent == os.Getpid() {
			names[pid] = strings.Trim(name, "()")
		}
	}
	return names
}

// runsBy runs a program, and returns the id of the one starter.
func (p place) runsBy(s *process.Spec, want string) (pid int) {
	p.Helper()
	p.prints(s, want)

	var starters []int
	for pid, name := range children() {
		if name == "scagent-starter" {
			starters = append(starters, pid)
		}
	}
	if len(starters) != 1 {
		p.Fatalf("the children are %v, want one starter", children())
	}
	return starters[0]
}

func newPlaceForStarter(t *testing.T) place {
	if strconv.IntSize != 64 {
		t.Skip("starters need 64 bits")
	}

	sandbox.EndStarters()
	t.Cleanup(sandbox.EndStarters)
	return newPlace(t)
}

func TestOneStarterServesProgramsThatSeeNothingOfEachOther(t *testing.T) {
	first, second := newPlaceForStarter(t), newPlace(t)

	before := first.runsBy(first.withNets(tool(first.overlay(), "write new text", "ls *")), "[new]\n")
	after := second.runsBy(tool(second.overlay(), "ls "+first.dir+"/lower/*"), "[]\n")
	if before != after {
		t.Errorf("the starters are %d and %d, want the same", before, after)
	}
}

func TestStarterGivesWhatAHelperProcessGives(t *testing.T) {
	const script = `grep -E '^(Umask|Uid|Gid|Groups|Sig[BI]|Cap[IPEA]|NoNew)' /proc/self/status; cat /proc/$$/limits; ls /proc/self/fd; pwd; echo $PPID`

	p := newPlaceForStarter(t)
	p.write("lower/quick", "#!/bin/sh\n"+script, 0o755)
	p.write("lower/slow", script, 0o755) // the kernel refuses it, so the starter fails
	count := len(children())

	s := tool(p.overlay())
	s.Argv = []string{"./slow"}
	_, want := p.run(s, nil)

	s.Argv = []string{"./quick"}
	p.runsBy(s, want)
	if got := children(); len(got) > count+1 {
		t.Errorf("the children are %v, want only the starter beside %d earlier ones", got, count)
	}
}

func TestKilledOrStoppedStarterFailsNoProgram(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		p := newPlaceForStarter(t)
		s := tool(p.overlay(), "say hello")

		must(t, syscall.Kill(p.runsBy(s, "hello\n"), sig))
		p.prints(s, "hello\n")
	}
}

func TestProgramGetsTheCurrentLimitsOfTheAgent(t *testing.T) {
	p := newPlaceForStarter(t)
	p.runsBy(tool(p.overlay()), "")

	var limit syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_CPU, &limit))
	must(t, syscall.Setrlimit(syscall.RLIMIT_CPU, &syscall.Rlimit{Cur: 987654, Max: limit.Max}))
	defer syscall.Setrlimit(syscall.RLIMIT_CPU, &limit)

	p.mentions(tool(p.overlay(), "cat /proc/self/limits"), "987654")
}
