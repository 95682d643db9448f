//go:build linux

package cmdrun_test

import (
	"bytes"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/runner/cmdrun"
)

// BenchmarkTrue runs /bin/true as a command task, and with os/exec, pipes and a process group. The two
// take turns, since machines change their speed, and each runs twice at a time. ratio is the median of
// the time of os/exec divided by that of the tasks.
func BenchmarkTrue(b *testing.B) {
	nobody, err := process.LookupUser("nobody")
	if err != nil || os.Getuid() != 0 {
		nobody = nil
	}
	for _, c := range []struct {
		name string
		nets bool
		user *process.User
		skip bool
	}{
		{name: "nets=none"},
		{name: "nets=best", nets: true},
		{name: "nets=best/user=nobody", nets: true, user: nobody, skip: nobody == nil},
	} {
		b.Run(c.name, func(b *testing.B) {
			if c.skip {
				b.Skip("only root can run tasks as nobody")
			}
			root := filepath.Join(b.TempDir(), "work")
			if err := os.Chmod(filepath.Dir(filepath.Dir(root)), 0o711); err != nil {
				b.Fatal(err)
			}
			if err := taskfs.MakeRoot(root); err != nil {
				b.Fatal(err)
			}
			cfg := workdir.Config{Root: root, User: c.user, Spares: workdir.NewSpares(root, c.user)}
			if c.nets {
				nets, err := process.OpenNets(process.Brood{Dir: root, Mark: workdir.Mark(root)}, c.user, slog.New(slog.DiscardHandler))
				if err != nil {
					b.Fatal(err)
				}
				defer nets.Close()
				cfg.Nets = nets
				b.Logf("cgroup %q", nets.Brood().Cgroup)
			}
			r := cmdrun.New(cfg)
			task := func() {
				var out, errs bytes.Buffer
				a := execution.Attempt{Task: &tasks.Task{Argv: []string{"/bin/true"}}, ID: newID(), N: 1, Stdout: &out, Stderr: &errs}
				if o := r.Run(b.Context(), &a); o.Code != tasks.OK {
					b.Error(o)
				}
			}
			bare := func() {
				var out, errs bytes.Buffer
				cmd := exec.Command("/bin/true")
				cmd.Stdout, cmd.Stderr = &out, &errs
				cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
				if err := cmd.Run(); err != nil {
					b.Error(err)
				}
			}
			compare(b, bare, task)
		})
	}
}

// compare runs two functions in turns, each twice at a time.
func compare(b *testing.B, bare, task func()) {
	const batch = 100
	times := func(n int, fn func()) time.Duration {
		start := time.Now()
		var wg sync.WaitGroup
		for i := range 2 {
			wg.Go(func() {
				for range (n + i) / 2 {
					fn()
				}
			})
		}
		wg.Wait()
		return time.Since(start)
	}
	times(batch, bare)
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); { // until there are spare directories that are old enough
		times(batch, task)
	}
	var ratios []float64
	var inBare, inTask time.Duration
	n := 0
	for b.Loop() {
		if n++; n%batch != 0 {
			continue
		}
		b.StopTimer()
		d := times(batch, bare)
		b.StartTimer()
		e := times(batch, task)
		inBare, inTask = inBare+d, inTask+e
		ratios = append(ratios, d.Seconds()/e.Seconds())
	}
	if len(ratios) == 0 {
		return
	}
	slices.Sort(ratios)
	done := float64(len(ratios) * batch)
	b.ReportMetric(done/inBare.Seconds(), "exec/s")
	b.ReportMetric(done/inTask.Seconds(), "tasks/s")
	b.ReportMetric(ratios[len(ratios)/2], "ratio")
}
