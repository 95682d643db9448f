//go:build integration && linux

package endtoend

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// The tests in this file bound counts that the load of the machine does not change. test/measure/shapes.sh has the times.

// costLab has a master, whose syncs are traced, and a worker on another host.
type costLab struct {
	*lab
	master, worker *agent
}

// costs are what agents have spent.
type costs struct {
	syncs int // of the master
	sent  int // bytes between the hosts

	// These bytes went to files, pipes and sockets.
	masterWrites, workerWrites int
}

func newCostLab(t *testing.T) *costLab {
	need(t, "strace")
	l := &costLab{lab: newLab(t)}
	hosts := l.hosts(2)

	secret := filepath.Join(l.dir, "secret")
	hosts[0].scagent("secret", "new", "-secret-file", secret).ok(t)

	// An agent syncs files one by one if the machine has much unwritten data, so hide the writes of other tests from it.
	meminfo := filepath.Join(l.dir, "meminfo")
	hosts[0].sh(fmt.Sprintf(`sed -E 's/^(Dirty|Writeback):.*/\1: 0 kB/' /proc/meminfo >%s && mount --bind %[1]s /proc/meminfo`, meminfo)).ok(t)

	traced := hosts[0].Command("strace", "-D", "-f", "-qq", "--seccomp-bpf", "-e", "signal=none", "-e", "trace=fsync,fdatasync,syncfs",
		"-o", filepath.Join(l.dir, "syncs"),
		binary(t), "agent", "-name", "m", "-role", "master", "-secret-file", secret, "-state-dir", filepath.Join(l.dir, "state"))

	l.master = (&agent{process: start(t, traced), host: hosts[0]}).up()
	l.worker = hosts[1].agent("-name", "w", "-slots", "2", "-secret-file", secret)
	assemble(t, patience, l.master, l.worker)
	return l
}

// counter returns the sum of the numbers that a pattern captures in a file of an agent's process.
func (l *costLab) counter(a *agent, file, pattern string) (sum int) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", a.pid(), file))
	found := regexp.MustCompile(pattern).FindSubmatch(text)
	if found == nil {
		l.t.Fatalf("%s has %q, %v; want %s", file, text, err, pattern)
	}

	for _, digits := range found[1:] {
		n, _ := strconv.Atoi(string(digits))
		sum += n
	}
	return sum
}

func (l *costLab) spent() costs {
	trace, _ := os.ReadFile(filepath.Join(l.dir, "syncs"))
	return costs{
		syncs:        bytes.Count(trace, []byte("(")),
		sent:         l.counter(l.master, "net/dev", `eth\d+: *(\d+)(?: +\d+){7} +(\d+)`),
		masterWrites: l.counter(l.master, "io", `wchar: (\d+)`),
		workerWrites: l.counter(l.worker, "io", `wchar: (\d+)`),
	}
}

// costOf runs a line of the shell in the lab's directory.
func (l *costLab) costOf(t *testing.T, line string) costs {
	before := l.spent()
	l.master.host.sh(fmt.Sprintf("cd %s; export PATH=%s:$PATH SCAGENT_ADDR=unix://%s; %s",
		l.dir, filepath.Dir(binary(t)), l.master.socket, line)).ok(t)

	after := l.spent()
	return costs{
		syncs:        after.syncs - before.syncs,
		sent:         after.sent - before.sent,
		masterWrites: after.masterWrites - before.masterWrites,
		workerWrites: after.workerWrites - before.workerWrites,
	}
}

func TestDataIsSentAndWrittenOnce(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	l := newCostLab(t)

	const size = 12 << 20
	l.file("data", noise(size))

	for _, row := range []struct {
		name, line string

		// These are multiples of the size. The worker's count includes that of its ended tasks.
		sent, masterWrites, workerWrites float64
	}{
		{"a shared input", "scagent map -in data -array 1-8 true", 1, 2, 3}, // the cache, and a copy for each slot
		{"the same input again", "scagent submit -in data true", 0, 0, 1},
		{"output", "scagent submit cat $PWD/data | cmp - data", 1, 2.2, 3}, // both store it, and the record has its ends again
		{"blocks of a pipe", "scagent map -pipe -k cat <data | cmp - data", 2, 2, 3},
		{"a temporary file", "id=$(scagent submit -detach -out-temp made -shell 'head -c 12M /dev/urandom >made') && scagent wait $id", 0, 0, 1},
		{"a value of Python", pythonCall(t, "pool.submit(lambda b: b[::-1], pool.put(data)).result() == data[::-1]"), 2, 2, 2},
	} {
		got := l.costOf(t, row.line)

		exceeds := func(bytes int, copies float64) bool { return float64(bytes) > (copies+0.25)*size } // base64 would add a third
		if exceeds(got.sent, row.sent) || exceeds(got.masterWrites, row.masterWrites) || exceeds(got.workerWrites, row.workerWrites) {
			t.Errorf("%d bytes as %s cost %+v; want %v, %v and %v times the size", size, row.name, got, row.sent, row.masterWrites, row.workerWrites)
		}
	}
}

// pythonCall returns a line that checks a condition on an executor and the file data.
func pythonCall(t *testing.T, condition string) string {
	if exec.Command("/usr/bin/python3", "-c", "import cloudpickle").Run() != nil {
		lack(t, "python3 with cloudpickle")
	}

	dir, _ := filepath.Abs("../../agent/client/python")
	return fmt.Sprintf(`PYTHONPATH=%s /usr/bin/python3 -B -c 'import scagent
data = open("data", "rb").read()[1:]  # which no cache has
with scagent.Executor() as pool: assert %s'`, dir, condition)
}

func TestInputsOfTaskShareSyncs(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	l := newCostLab(t)

	line := "scagent submit"
	for i := range 100 {
		name := fmt.Sprint("input", i)
		l.file(name, strings.Repeat(name, 20_000))
		line += " -in " + name
	}

	if got := l.costOf(t, line+" true"); got.syncs == 0 || got.syncs > 40 {
		t.Errorf("a task with 100 inputs costs %d syncs, want 1 to 40", got.syncs)
	}
}
