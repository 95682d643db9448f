package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/scagent/scagent/test/harness/hosts"
)

// The addresses of the two hosts. They exist only in the network namespaces of a hostPair.
const (
	subnet        = "10.77.0"
	submitterAddr = subnet + ".1"
	workerAddr    = subnet + ".2"
)

// hostPair is a submitter and a worker in network namespaces of their own, with one link between
// them. Both run an agent with a secret. The worker also runs an sshd, to which the submitter stays connected.
type hostPair struct {
	submitter *hosts.Host
	worker    *hosts.Host
	slots     int
	dir       string
	program   string // scagent
	sshConfig string // knows the worker as "bench"
}

// wiring gives two hosts an interface eth0, and connects them.
type wiring func(lab *hosts.Lab, submitter, worker *hosts.Host) error

// The pairs start with their first use.
var (
	fastPair   = lazyPair(1, connectFast)
	narrowPair = lazyPair(1, connectNarrow)
	farPair    = lazyPair(4, connectFar)
)

func lazyPair(slots int, connect wiring) func() (*hostPair, error) {
	return sync.OnceValues(func() (*hostPair, error) { return newHostPair(slots, connect) })
}

// connectFast makes a link that only the processor limits.
func connectFast(lab *hosts.Lab, submitter, worker *hosts.Host) error {
	_, err := lab.Connect(subnet, submitter, worker)
	return err
}

// connectNarrow makes a link of 100 Mbit/s in each direction.
func connectNarrow(lab *hosts.Lab, submitter, worker *hosts.Host) error {
	const limit = "tc qdisc add dev eth0 root tbf rate 100mbit burst 64kb latency 50ms"

	if err := connectFast(lab, submitter, worker); err != nil {
		return err
	}
	if err := submitter.Run(limit); err != nil {
		return err
	}
	return worker.Run(limit)
}

// connectFar makes a link with a round trip of 50 ms.
func connectFar(_ *hosts.Lab, submitter, worker *hosts.Host) error {
	near, err := openTap(submitter, netip.MustParseAddr(submitterAddr))
	if err != nil {
		return err
	}
	far, err := openTap(worker, netip.MustParseAddr(workerAddr))
	if err != nil {
		return err
	}

	go delayFrames(far, near)
	go delayFrames(near, far)
	return nil
}

func newHostPair(slots int, connect wiring) (p *hostPair, err error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("this row makes network namespaces; run it as root")
	}

	p = &hostPair{slots: slots}
	if p.program, err = program(); err != nil {
		return nil, err
	}
	if p.dir, err = os.MkdirTemp(tempDir, "hosts-"); err != nil {
		return nil, err
	}
	if err := os.Chmod(p.dir, 0o711); err != nil { // tasks of root's agents run as nobody
		return nil, err
	}

	lab := hosts.New(p.dir, nil)
	atEnd(lab.Close)
	if p.submitter, err = lab.Host(); err != nil {
		return nil, err
	}
	if p.worker, err = lab.Host(); err != nil {
		return nil, err
	}
	if err := connect(lab, p.submitter, p.worker); err != nil {
		return nil, err
	}

	if err := p.startAgents(); err != nil {
		return nil, err
	}
	return p, p.startSSH()
}

// startAgents starts both agents, and waits until a task has run.
func (p *hostPair) startAgents() error {
	secretFile, err := newSecret()
	if err != nil {
		return err
	}

	start := func(h *hosts.Host, name string, options ...string) error {
		argv := []string{p.program, "agent", "-name", name, "-state-dir", filepath.Join(p.dir, name), "-secret-file", secretFile, "-no-multicast"}
		return startServer(h.Command(append(argv, options...)...), " is up at ")
	}
	if err := start(p.submitter, "submitter", "-role", "master"); err != nil {
		return err
	}
	if err := start(p.worker, "worker", "-slots", strconv.Itoa(p.slots), "-join", submitterAddr); err != nil {
		return err
	}

	return p.run(context.Background(), p.dir, "$SCAGENT submit true")
}

// startSSH starts the sshd of the worker, and the connection that all later calls of ssh share.
func (p *hostPair) startSSH() error {
	dir := filepath.Join(p.dir, "ssh")
	if err := writeSSHFiles(dir, workerAddr, 22); err != nil {
		return err
	}
	p.sshConfig = dir + "/ssh"

	if err := p.worker.Run("mkdir /run/sshd"); err != nil {
		return err
	}
	sshd := p.worker.Command("/usr/sbin/sshd", "-D", "-e", "-f", dir+"/sshd")
	if err := startServer(sshd, "Server listening"); err != nil {
		return err
	}

	ssh := p.submitter.Command("ssh", "-F", p.sshConfig, "-o", "ControlPersist=no", "bench", "echo connected >&2; exec cat")
	if _, err := ssh.StdinPipe(); err != nil { // keeps cat waiting
		return err
	}
	return startServer(ssh, "connected")
}

// startServer starts a process that runs until the end, and waits for some words on its standard error.
func startServer(cmd *exec.Cmd, ready string) error {
	messages, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	atEnd(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
	})

	if _, err := readThrough(messages, ready); err != nil {
		return fmt.Errorf("%s: %w", cmd, err)
	}
	return nil
}

// run runs a shell script on the submitter, in the directory dir. The script gets the program in $SCAGENT,
// the commands for ssh and scp in $SSH and $SCP, the number of slots in $SLOTS, and a directory of the worker in $REMOTE.
func (p *hostPair) run(ctx context.Context, dir, script string) error {
	onHost := p.submitter.Command("sh", "-ec", `cd "$1"; `+script, "sh", dir)

	cmd := exec.CommandContext(ctx, onHost.Path, onHost.Args[1:]...)
	cmd.Env = append(onHost.Env,
		"SCAGENT="+p.program,
		"SSH=ssh -F "+p.sshConfig,
		"SCP=scp -q -F "+p.sshConfig,
		"SLOTS="+strconv.Itoa(p.slots),
		"REMOTE="+remoteDir(dir),
	)
	return runQuietly(cmd)
}

// remoteDir returns the worker's directory for the files of dir. Both hosts have the same file system.
func remoteDir(dir string) string { return dir + ".remote" }

// traffic returns the bytes that have crossed the link in both directions, with the headers of their packets.
func (p *hostPair) traffic() (int64, error) {
	const (
		receivedField = 0
		sentField     = 8
	)

	table, err := p.worker.Command("cat", "/proc/net/dev").Output()
	if err != nil {
		return 0, err
	}
	_, counters, _ := strings.Cut(string(table), "eth0:")
	fields := strings.Fields(counters)
	if len(fields) <= sentField {
		return 0, fmt.Errorf("no counters of eth0 in %q", table)
	}

	received, err := strconv.ParseInt(fields[receivedField], 10, 64)
	if err != nil {
		return 0, err
	}
	sent, err := strconv.ParseInt(fields[sentField], 10, 64)
	return received + sent, err
}
