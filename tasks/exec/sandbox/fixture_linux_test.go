package sandbox_test

import (
	"context"
	"debug/elf"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/test/harness/suite"
)

const (
	nobody = 65534
	long   = 5 * time.Minute // a test that waits for this has failed
)

// layer is a directory that all users can read. Its only file is bin/tool, a copy of the test binary.
var layer string

func TestMain(m *testing.M) {
	helpers := map[string]func() int{sandbox.Name: process.SandboxMain, process.LimitedName: process.LimitedMain}
	helper.Serve(helpers)
	helper.Offer(helpers)

	if os.Args[0] == "tool" {
		for _, step := range os.Args[1:] {
			doStep(strings.Fields(step))
		}
		syscall.Exit(0)
	}

	if err := makeLayer(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	defer os.RemoveAll(layer)
	suite.Run(m)
}

func makeLayer() (err error) {
	if layer, err = os.MkdirTemp("", "layer"); err != nil {
		return err
	}
	if err := os.Chmod(layer, 0o755); err != nil {
		return err
	}
	if err := os.Mkdir(layer+"/bin", 0o755); err != nil {
		return err
	}

	binary, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		return err
	}
	return os.WriteFile(layer+"/bin/tool", binary, 0o755)
}

// caught has the signals of the tool after the step "catch".
var caught = make(chan os.Signal, 4)

// doStep does one argument of the tool, and prints the result or the error.
func doStep(words []string) {
	var err error
	switch args := words[1:]; words[0] {
	case "say":
		fmt.Println(args[0])
	case "cat":
		var text []byte
		text, err = os.ReadFile(args[0])
		os.Stdout.Write(text)
	case "stdin":
		info, _ := os.Stdin.Stat()
		text, _ := io.ReadAll(os.Stdin)
		fmt.Printf("%v %s\n", info.Mode().Type(), text)
	case "ls":
		names, _ := filepath.Glob(args[0])
		fmt.Println(names)
	case "write":
		err = os.WriteFile(args[0], []byte(args[1]+"\n"), 0o644)
	case "rm":
		err = os.RemoveAll(args[0])
	case "mv":
		err = os.Rename(args[0], args[1])
	case "chmod":
		err = os.Chmod(args[0], 0o755)
	case "exit":
		status, _ := strconv.Atoi(args[0])
		syscall.Exit(status)
	case "die":
		syscall.Kill(os.Getpid(), syscall.SIGKILL)
	case "killparent":
		syscall.Kill(os.Getppid(), syscall.SIGKILL)
	case "catch":
		signal.Notify(caught, syscall.SIGINT, syscall.SIGTERM)
	case "signal":
		fmt.Println(<-caught)
	case "sleep":
		d, _ := time.ParseDuration(args[0])
		time.Sleep(d)
	case "burn":
		for used := (syscall.Rusage{}); used.Utime.Nano()+used.Stime.Nano() < int64(burnt); {
			syscall.Getrusage(syscall.RUSAGE_SELF, &used)
		}
	case "child", "daemon": // the steps are separated by commas
		steps := strings.Split(strings.Join(args, " "), ",")
		c := &exec.Cmd{Path: "/bin/tool", Args: append([]string{"tool"}, steps...), Stdout: os.Stdout}
		c.SysProcAttr = &syscall.SysProcAttr{Setsid: words[0] == "daemon"}
		err = c.Start()
	case "agent":
		runAsAgent(args[0])
	}

	if err != nil {
		fmt.Println(err)
	}
}

// burnt is the CPU time of the step "burn".
const burnt = 150 * time.Millisecond

// taskUser returns the user of the tasks: another one for root, and nil otherwise.
func taskUser() *process.User {
	if os.Getuid() != 0 {
		return nil
	}
	return &process.User{Name: "worker", UID: nobody, GID: nobody}
}

// place is a directory with the empty directories lower, upper and layer, which belong to the task's user.
type place struct {
	*testing.T
	dir string
}

// newPlace skips the test if the host has no overlays. Its path has the characters that mount options reserve.
func newPlace(t *testing.T) place {
	t.Helper()

	dir, err := os.MkdirTemp("", "a,b:c")
	must(t, err)
	t.Cleanup(func() { must(t, taskfs.RemoveAll(dir)) })
	must(t, os.Chmod(dir, 0o755))

	p := place{t, dir}
	p.skipIfDenied(sandbox.ProbeOverlay(dir, taskUser().InBox()))
	for _, name := range []string{"lower", "upper", "layer"} {
		p.mkdir(name)
	}
	return p
}

// skipIfDenied skips the test if the probe knows a remedy. Other failures are faults of the package.
func (p place) skipIfDenied(u *sandbox.Unavailable) {
	p.Helper()
	switch {
	case u == nil:
	case u.Remedy == "":
		p.Fatal(u)
	default:
		p.Skip(u, ": ", u.Err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (p place) own(name string) {
	if u := taskUser(); u != nil {
		must(p.T, os.Lchown(p.dir+"/"+name, int(u.UID), int(u.GID)))
	}
}

func (p place) mkdir(name string) {
	must(p.T, os.Mkdir(p.dir+"/"+name, 0o755))
	p.own(name)
}

func (p place) write(name, text string, mode os.FileMode) {
	must(p.T, os.WriteFile(p.dir+"/"+name, []byte(text), mode))
	p.own(name)
}

// overlay returns a Box that shows upper over lower, at the path of lower.
func (p place) overlay() *sandbox.Box {
	b := &sandbox.Box{Dir: p.dir + "/lower"}
	b.Overlay = &sandbox.Overlay{Lower: []string{b.Dir}, Upper: p.dir + "/upper", Work: p.dir + "/work"}
	p.Cleanup(b.Close)
	return b
}

// image returns the Box of overlay in an image.
func (p place) image() *sandbox.Box {
	p.Helper()
	binary, err := elf.Open("/proc/self/exe")
	must(p.T, err)
	defer binary.Close()
	if binary.Section(".interp") != nil {
		p.Skip("the test binary needs libraries that the image lacks")
	}
	p.skipIfDenied(sandbox.ProbeImage(p.dir, taskUser().InBox()))

	b := p.overlay()
	b.Image = &sandbox.Image{Layers: []string{layer, p.dir + "/layer"}, Scratch: p.dir + "/scratch"}
	return b
}

// inBoth runs a test with an overlay, and in an image.
func inBoth(t *testing.T, test func(p place, b *sandbox.Box)) {
	t.Run("overlay", func(t *testing.T) {
		p := newPlace(t)
		test(p, p.overlay())
	})
	t.Run("image", func(t *testing.T) {
		p := newPlace(t)
		test(p, p.image())
	})
}

// tool returns a Spec that runs steps of doStep.
func tool(b *sandbox.Box, steps ...string) *process.Spec {
	mark := fmt.Sprintf("MARK=%d-%p", os.Getpid(), b)
	return &process.Spec{
		Box:    b,
		Argv:   append([]string{"tool"}, steps...),
		Env:    []string{"PATH=" + layer + "/bin:/bin", "HOME=/tmp", mark},
		Marks:  []string{mark},
		User:   taskUser(),
		Grace:  long,
		Linger: long,
	}
}

// withNets gives the program a cgroup or a brand.
func (p place) withNets(s *process.Spec) *process.Spec {
	nets, err := process.OpenNets(process.Brood{Dir: p.dir}, s.User, slog.New(slog.DiscardHandler))
	must(p.T, err)
	p.Cleanup(func() { nets.Close() })
	s.Nets = nets
	return s
}

// watcher keeps output, and calls ready when that word has come.
type watcher struct {
	text  strings.Builder
	ready func()
}

func (w *watcher) Write(b []byte) (int, error) {
	w.text.Write(b)
	if strings.Contains(w.text.String(), "ready") {
		w.ready()
	}
	return len(b), nil
}

// run returns the exit and the output. When the program prints "ready", it is stopped with the cause.
func (p place) run(s *process.Spec, cause error) (process.Exit, string) {
	p.Helper()
	ctx, stop := context.WithCancelCause(p.Context())
	defer stop(nil)

	out := &watcher{ready: func() { stop(cause) }}
	var stderr strings.Builder
	s.Stdout = out
	s.Stderr = &stderr

	ex, err := process.Run(ctx, s)
	must(p.T, err)
	return ex, out.text.String() + stderr.String()
}

// prints checks that a program succeeds with this output.
func (p place) prints(s *process.Spec, want string) {
	p.Helper()
	if ex, out := p.run(s, nil); out != want || ex.Status != 0 || ex.Signal != "" {
		p.Errorf("%q printed %q and ended with %d%s; want %q", s.Argv, out, ex.Status, ex.Signal, want)
	}
}

// mentions checks that the output of a program has all the parts. Runs of white space count as one space.
func (p place) mentions(s *process.Spec, parts ...string) {
	p.Helper()
	_, out := p.run(s, nil)
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), part) {
			p.Errorf("%q printed no %q:\n%s", s.Argv, part, out)
		}
	}
}

// has checks the text of a file.
func (p place) has(path, want string) {
	p.Helper()
	if text, err := os.ReadFile(path); string(text) != want {
		p.Errorf("%s has %q, %v; want %q", path, text, err, want)
	}
}
