//go:build integration && linux

package endtoend

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// Each question of the morning takes one command, and the help names it.
func TestMorningAfterRunWithThreeCausesOfFailure(t *testing.T) {
	suite.Long(t)
	l := newLab(t)
	a := l.host().agent("-slots", "8", "-state-dir", filepath.Join(l.dir, "state"))
	const script = `echo {} >{}.txt; case {} in *007) exit 3;; *13) echo no room >&2; exit 1;; *000) sleep 12;; esac`
	run := strings.TrimSpace(a.call("map", "-q", "-detach", "-name", "night", "-timeout", "10s", "-array", "1-5000", "-out", "{}.txt", "-shell", script).ok(t))
	awaitLong(a.begin("wait", run))

	if got := a.call("tasks").ok(t); !containsAll(got, []string{run, "night", "4941/5000 done, 59 failed"}) {
		t.Errorf("tasks printed\n%s\nwant the run with its totals", got)
	}
	status := a.call("status", run).stdout
	for count, cause := range map[int]string{50: "exit status 1: no room", 4: "exit status 3", 5: "timed out after 10s"} {
		if line := regexp.MustCompile(fmt.Sprintf(`\b%d of 5000 tasks failed .*%s`, count, cause)); !line.MatchString(status) {
			t.Errorf("status printed\n%.2000s\nwant a line like %s", status, line)
		}
	}
	back := filepath.Join(l.dir, "back")
	a.call("fetch", "-out-dir", back, run).ok(t)
	if good, _ := filepath.Glob(back + "/*.txt"); len(good) != 4941 {
		t.Errorf("fetch brought %d files of tasks that succeeded, want 4941", len(good))
	}
	again := strings.TrimSpace(a.call("retry", "-q", "-timeout", "2h", run).ok(t))
	awaitLong(a.begin("wait", again))
	if got := a.call("status", again).stdout; !strings.Contains(got, "5/59 done, 54 failed") {
		t.Errorf("status printed\n%.2000s\nwant that the slow tasks are done, and that the others failed again", got)
	}
	if got := a.host.scagent("help").ok(t); !containsAll(got, []string{"\n  tasks ", "\n  status ", "\n  fetch ", "\n  retry "}) {
		t.Errorf("help printed\n%s\nwant the four commands", got)
	}
}

// awaitLong is process.await for commands that take as long as a large run.
func awaitLong(p *process) *result {
	<-p.done
	return p.await()
}

// largeRun is a detached run in which each thousandth input fails, and whose agent was killed three times.
type largeRun struct {
	*agent
	id, state  string
	inputs     int
	peakMemory int // of all starts of the agent, in bytes
}

func runWithThreeKills(t *testing.T, inputs int, what ...string) *largeRun {
	l := newLab(t)
	r := &largeRun{inputs: inputs, state: filepath.Join(l.dir, "state")}
	h, args := l.host(), []string{"-slots", "2", "-state-dir", r.state, "-log-level", "warn"}
	r.agent = h.agent(args...)
	r.id = strings.TrimSpace(awaitLong(r.begin("map", append([]string{"-q", "-detach", "-attempts", "9", "-array", fmt.Sprint("1-", inputs)}, what...)...)).ok(t))
	for kill := 1; kill <= 3; kill++ {
		for r.summary(t).Done < inputs*kill/4 {
			time.Sleep(time.Second)
		}
		r.noteMemory(t)
		r.kill()
		r.agent = h.agent(args...)
	}
	for s := r.summary(t); s.Done+s.Failed+s.Lost+s.Cancelled < inputs; s = r.summary(t) {
		time.Sleep(time.Second)
	}
	return r
}

func (r *largeRun) summary(t *testing.T) api.RunSummary {
	c, err := client.New("unix://" + r.host.Path(r.socket))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	id, _ := tasks.ParseID(r.id)
	s, err := c.Run(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return s.RunSummary
}

var peakMemoryLine = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

func (r *largeRun) noteMemory(t *testing.T) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.pid()))
	if err != nil {
		t.Fatal(err)
	}
	kB, _ := strconv.Atoi(string(peakMemoryLine.FindSubmatch(status)[1]))
	r.peakMemory = max(r.peakMemory, kB<<10)
}

// checkResults checks that each input has one result, and that the list of failures has those of each thousandth.
func (r *largeRun) checkResults(t *testing.T) {
	path := filepath.Join(r.host.lab.dir, "results")
	awaitLong(start(t, r.host.Command("sh", "-c", fmt.Sprintf("%s wait -json -addr unix://%s %s >%s", binary(t), r.socket, r.id, path))))
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	results := make([]int, r.inputs+1)
	for lines := bufio.NewScanner(f); lines.Scan(); {
		s := decode[api.TaskStatus](t, lines.Text())
		n, _ := strconv.Atoi(s.Input)
		results[n]++
		if (s.State == tasks.StateDone) == (n%1000 == 0) {
			t.Fatalf("input %d is %s: %s", n, s.State, s.Error)
		}
	}
	for n := 1; n <= r.inputs; n++ {
		if results[n] != 1 {
			t.Fatalf("input %d has %d results, want 1", n, results[n])
		}
	}
	failed := decode[[]api.TaskStatus](t, awaitLong(r.begin("tasks", "-json", "-state", "failed", "-limit", "2000")).ok(t))
	for i, s := range failed {
		if s.Input != fmt.Sprint((i+1)*1000) {
			t.Fatalf("failure %d of the list has the input %q", i+1, s.Input)
		}
	}
	if len(failed) != r.inputs/1000 {
		t.Errorf("tasks lists %d failures, want %d", len(failed), r.inputs/1000)
	}
}

// bytesPerInput returns the size of the state directory for each input.
func (r *largeRun) bytesPerInput(t *testing.T) int {
	du := strings.Fields(r.host.sh("du -s --block-size=1 " + r.state).ok(t))
	size, _ := strconv.Atoi(du[0])
	return size / r.inputs
}

// The memory is the peak of the resident pages, mapped pages of the journal included.
func TestMillionDetachedInputsSurviveKilledAgent(t *testing.T) {
	suite.Long(t)
	r := runWithThreeKills(t, 1_000_000, "-js", "n => { if (n % 1000 == 0) throw 1 }", "{}")
	r.checkResults(t)
	r.noteMemory(t)
	t.Logf("%d bytes of disk for each input, %d MB of memory", r.bytesPerInput(t), r.peakMemory/1e6)
	if r.bytesPerInput(t) > 200 || r.peakMemory >= 200e6 {
		t.Error("want at most 200 bytes for each input, and less than 200 MB")
	}
}

// SCAGENT_TEST_INPUTS sets the size. A million inputs take an hour on two cores.
func TestFetchBringsAllFilesAfterKilledAgent(t *testing.T) {
	suite.Long(t)
	inputs, _ := strconv.Atoi(os.Getenv("SCAGENT_TEST_INPUTS"))
	r := runWithThreeKills(t, cmp.Or(inputs, 20_000), "-out", "{}", "-shell", "echo {} >{}; case {} in *000) exit 3; esac")
	r.noteMemory(t)
	t.Logf("%d bytes of disk for each input and its file, %d MB of memory", r.bytesPerInput(t), r.peakMemory/1e6)
	r.checkResults(t)
	back := filepath.Join(r.host.lab.dir, "back")
	fetched := awaitLong(r.begin("fetch", "-out-dir", back, r.id))
	fetched.ok(t)
	r.noteMemory(t)
	took(t, fmt.Sprintf("fetch, with %d MB of memory in the agent", r.peakMemory/1e6), fetched.took)
	if r.peakMemory >= 200e6 {
		t.Error("want less than 200 MB")
	}
	for n := 1; n <= r.inputs; n++ {
		name := fmt.Sprint(n)
		if n%1000 == 0 {
			name += ".failed"
		}
		if got, err := os.ReadFile(filepath.Join(back, name)); string(got) != fmt.Sprintln(n) {
			t.Fatalf("file %s has %q, %v", name, got, err)
		}
	}
}
