//go:build integration && linux

package endtoend

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/test/harness/suite"
)

const (
	keeperLosses = 10
	keptFiles    = 40
	// keptPatience bounds steps that copy or run all inputs.
	keptPatience = 10 * time.Minute
)

// keptLab is a secured pool with three keepers, a worker, and a host named desk that stays on.
type keptLab struct {
	*lab
	spare   []*host
	secret  string
	desk    *agent
	keepers map[string]*agent // by name
	named   int               // keepers so far
}

// newKeptLab starts the pool. Its network has some more hosts without an agent.
func newKeptLab(t *testing.T, spare int) *keptLab {
	l := &keptLab{lab: newLab(t), keepers: map[string]*agent{}}
	l.spare = l.hosts(5 + spare)
	l.secret = filepath.Join(l.dir, "secret")
	l.spare[0].sh("SCAGENT_SECRET_FILE=" + l.secret + " " + binary(t) + " secret new").ok(t)
	l.desk = l.add("desk", "-role", "master")
	l.add("worker", "-slots", "16")
	l.fillKeepers()
	return l
}

// add starts an agent on an empty host, and waits until desk sees it. Its state is on the disk of the lab.
func (l *keptLab) add(name string, flags ...string) *agent {
	h := l.spare[0]
	l.spare = l.spare[1:]
	a := h.agent(append([]string{"-name", name, "-secret-file", l.secret, "-state-dir", filepath.Join(l.dir, name)}, flags...)...)
	eventually(l.t, patience, "desk sees "+name, func() (bool, any) { return cmp.Or(l.desk, a).member(name).Status == "alive", nil })
	return a
}

// switchOff ends a host without a packet, and removes its disk.
func (l *keptLab) switchOff(a *agent) {
	a.host.sh("ip link set eth0 down").ok(l.t)
	a.kill()
	delete(l.keepers, a.name)
	if err := os.RemoveAll(filepath.Join(l.dir, a.name)); err != nil {
		l.t.Fatal(err)
	}
}

// fillKeepers adds empty hosts until there are three keepers, and waits until they lack nothing.
func (l *keptLab) fillKeepers() {
	for len(l.keepers) < 3 {
		l.named++
		a := l.add(fmt.Sprintf("k%d", l.named), "-role", "master")
		l.keepers[a.name] = a
	}
	var names []string
	for name := range l.keepers {
		names = append(names, name)
	}
	l.finish(l.desk.begin("keep", names...)).ok(l.t)
}

// leader returns the leader as soon as the keepers lack nothing.
func (l *keptLab) leader() (leader *agent) {
	eventually(l.t, keptPatience, "the keepers lack nothing", func() (bool, any) {
		k := decode[api.Keepers](l.t, l.desk.call("keep", "-json").stdout)
		for _, h := range k.Keepers {
			if h.State == api.KeeperLeader {
				leader = l.keepers[h.Name]
			}
		}
		return k.Running && !slices.ContainsFunc(k.Keepers, func(h api.Keeper) bool { return h.Lacks != "" }), k
	})
	return leader
}

// finish waits for a command that may take long.
func (l *keptLab) finish(p *process) *result {
	select {
	case <-p.done:
	case <-time.After(keptPatience):
	}
	return p.await()
}

// progress returns the counts of a run.
func (l *keptLab) progress(run string) api.RunSummary {
	r := l.desk.host.sh(fmt.Sprintf("curl -sSf --unix-socket %s http://localhost/v1/runs/%s", l.desk.socket, run))
	return decode[api.RunSummary](l.t, r.ok(l.t))
}

func medianOf(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)/2]
}

// keptInputs returns the number of inputs of a large run.
func keptInputs() int {
	n, _ := strconv.Atoi(os.Getenv("SCAGENT_TEST_INPUTS")) // unset: 0
	return cmp.Or(n, 100_000)
}

// A laptop detaches three jobs and is switched off: many calls of a function, tasks that return large files, and
// tasks that record when they start. Then each leader in turn is lost with its disk.
func TestJobsSurviveLossOfEveryKeeper(t *testing.T) {
	suite.Long(t)
	need(t, "curl")
	l, inputs := newKeptLab(t, 2+keeperLosses), keptInputs()
	slow := l.add("slow", "-slots", "3") // its tasks last until the last loss
	laptop := l.add("laptop", "-role", "master")
	eventually(t, patience, "the laptop knows the keepers", func() (bool, any) {
		r := laptop.call("members")
		return strings.Contains(r.stdout, "pool"), r
	})
	detach := func(args ...string) string {
		r := l.finish(laptop.begin("map", append([]string{"-detach", "-attempts", "100"}, args...)...))
		if r.stderr != "" {
			t.Errorf("map -detach printed %q, want nothing", r.stderr)
		}
		return strings.TrimSpace(r.ok(t))
	}
	starts := filepath.Join(l.dir, "starts")
	clock := detach("-on", "slow", "-j", "1", "-array", "1-20000", "-shell", "date +%s%N >>"+starts+"; sleep 0.05")
	// After each loss the test lets some of these tasks end.
	files := detach("-on", "slow", "-j", "2", "-array", fmt.Sprint("1-", keptFiles), "-out", "{}.txt", "-shell",
		fmt.Sprintf("until [ -e %s/loss$((SCAGENT_INDEX * %d / %d)) ]; do sleep 0.2; done; yes {} | head -c 200000 >{}.txt", l.dir, keeperLosses, keptFiles))
	// The limit makes the calls last through all losses.
	calls := detach("-on", "worker", "-j", "8", "-array", fmt.Sprint("1-", inputs), "-func", "scagent.noop")
	l.switchOff(laptop)
	waiting, following := l.desk.begin("wait", "-json", calls), l.desk.begin("logs", "-f", "-json", files)

	var gaps []time.Duration
	for loss := range keeperLosses {
		l.file(fmt.Sprint("loss", loss), "")
		leader, done := l.leader(), l.progress(calls).Done
		lost := time.Now()
		l.switchOff(leader)
		sent := time.Now().Add(300 * time.Millisecond) // attempts of the old leader have started by then
		eventually(t, keptPatience, "a task starts", func() (bool, any) {
			for _, line := range l.read("starts") {
				if n, _ := strconv.ParseInt(line, 10, 64); n > sent.UnixNano() {
					gaps = append(gaps, time.Unix(0, n).Sub(lost))
					return true, nil
				}
			}
			return false, slow.err
		})
		l.fillKeepers()
		t.Logf("%s was lost with %d calls done; the next task started after %v, and nothing was lacking after %v", leader.name, done, gaps[loss], time.Since(lost))
	}
	took(t, "from a loss to the next task, median", medianOf(gaps))
	took(t, "from a loss to the next task, longest", slices.Max(gaps))
	l.file(fmt.Sprint("loss", keeperLosses), "")
	l.desk.call("cancel", clock).ok(t)

	results := map[string]int{}
	for line := range strings.Lines(l.finish(waiting).ok(t)) {
		results[decode[api.TaskStatus](t, line).Input]++
	}
	for i := 1; i <= inputs; i++ {
		if n := results[strconv.Itoa(i)]; n != 1 {
			t.Fatalf("input %d has %d results, want 1; there are %d", i, n, len(results))
		}
	}
	if p := l.progress(calls); p.Count != inputs || p.Done != inputs {
		t.Errorf("the run is %+v, want %d done", p, inputs)
	}
	if n := strings.Count(l.finish(following).ok(t), `"type":"result"`); n != keptFiles {
		t.Errorf("logs -f printed %d results, want %d", n, keptFiles)
	}
	l.desk.call("fetch", "-out-dir", filepath.Join(l.dir, "back"), files).ok(t)
	for i := 1; i <= keptFiles; i++ {
		got, err := os.ReadFile(filepath.Join(l.dir, "back", fmt.Sprint(i, ".txt")))
		if want := strings.Repeat(fmt.Sprintln(i), 100_000)[:200_000]; string(got) != want {
			t.Errorf("file %d has %d bytes, %v; want %d", i, len(got), err, len(want))
		}
	}
}

// The submitting host gets files at absolute paths, and the keepers get all of a large standard input.
// They end when all files are fetched.
func TestKeepersTakeInputAndReturnFilesToSubmitter(t *testing.T) {
	suite.Long(t)
	l := newKeptLab(t, 0)
	input, result := l.file("input", strings.Repeat("x", 3_000_000)), filepath.Join(l.dir, "size")
	r := l.desk.host.sh(fmt.Sprintf("cat %s | %s submit -json -detach -stdin -- wc -c", input, binary(t)))
	s := decode[api.Submitted](t, r.ok(t))
	if out := l.desk.call("logs", "-f", s.Tasks[0].ID.String()).ok(t); s.From == "" || out != "3000000\n" {
		t.Errorf("the job is from %q, and printed %q; want it with the keepers, and 3000000", s.From, out)
	}
	run := strings.TrimSpace(l.desk.call("map", "-detach", "-out", "{}:"+result, "touch", ":::", "made").ok(t))
	l.desk.call("wait", run).ok(t)
	if r := l.leader().call("fetch", run); r.status != 1 || !strings.Contains(r.stderr, "on the host that submitted") {
		t.Errorf("%s\nwant a refusal on another host", r)
	}
	l.desk.call("fetch", run).ok(t)
	if _, err := os.Stat(result); err != nil {
		t.Error(err)
	}
	small := strings.TrimSpace(l.desk.call("submit", "-detach", "-out", "small", "--", "touch", "small").ok(t))
	l.desk.call("wait", small).ok(t)
	l.desk.call("keep", "-none").complains(t, 1, "scagent fetch")
	l.desk.call("fetch", "-out-dir", l.dir, small).ok(t)
	l.desk.call("keep", "-none").ok(t)
}

// The test logs what three keepers on one disk cost.
func TestKeepersAcceptAndRunJobs(t *testing.T) {
	suite.Long(t)
	need(t, "curl")
	l, inputs := newKeptLab(t, 0), keptInputs()
	var kept, here []time.Duration
	for range 9 {
		r := l.desk.call("submit", "-q", "-json", "-detach", "-func", "scagent.noop")
		own := l.desk.call("submit", "-q", "-json", "-detach", "-keep", "here", "-func", "scagent.noop")
		if decode[api.Submitted](t, r.ok(t)).From == "" || decode[api.Submitted](t, own.ok(t)).From != "" {
			t.Fatalf("%s\n%s\nwant only the first with the keepers", r, own)
		}
		kept, here = append(kept, r.took), append(here, own.took)
	}
	t.Logf("submit -detach, medians: %v with three keepers, %v with -keep here", medianOf(kept), medianOf(here))
	began := time.Now()
	run := strings.TrimSpace(l.finish(l.desk.begin("map", "-detach", "-array", fmt.Sprint("1-", inputs), "-func", "scagent.noop")).ok(t))
	l.finish(l.desk.begin("wait", run)).ok(t)
	t.Logf("%.0f attempts a second", float64(inputs)/time.Since(began).Seconds())
	if p := l.progress(run); p.Done != inputs {
		t.Errorf("the run is %+v, want %d done", p, inputs)
	}
}
