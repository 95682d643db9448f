//go:build integration && linux

package endtoend

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/scagent/scagent/test/harness/hosts"
	"github.com/scagent/scagent/test/harness/suite"
)

// lab is a set of hosts.
type lab struct {
	*hosts.Lab
	t   testing.TB // the test, or the subtest that runs
	dir string     // files that all hosts see
	env []string   // the first Env of each new host
}

// host is a host of a lab.
type host struct {
	*hosts.Host
	lab *lab
}

// newLab returns a lab without hosts.
func newLab(t testing.TB) *lab {
	t.Helper()
	need(t, "ip", "unshare", "nsenter", "mount")
	suite.Requires(t, suite.Mounts, suite.Networks, suite.OtherUsers)

	l := &lab{t: t, dir: openDir(t)}
	l.Lab = hosts.New(l.dir, processes.Use)
	t.Cleanup(l.Close)
	return l
}

// openDir creates a directory that every user can use, because tasks run as other users. The
// directories of testing.T do not allow that.
func openDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "scagent-lab-")
	if err == nil {
		t.Cleanup(func() { os.RemoveAll(dir) })
		err = os.Chmod(dir, 0o777)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// run runs a subtest. Meanwhile the lab reports failures to it, and the processes that it starts
// end with it.
func (l *lab) run(t *testing.T, name string, f func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		outer := l.t
		l.t = t
		defer func() { l.t = outer }()
		f(t)
	})
}

// shareMounts makes all later hosts share one /run and one /var/lib, as network namespaces do that
// are created by hand.
func (l *lab) shareMounts() {
	l.t.Helper()
	if err := l.ShareMounts(); err != nil {
		l.t.Fatal(err)
	}
}

// host returns a new host without a network.
func (l *lab) host() *host {
	l.t.Helper()
	h, err := l.Host()
	if err != nil {
		l.t.Fatal(err)
	}
	h.Env = slices.Clone(l.env)
	return &host{h, l}
}

// open makes the agents and commands of all later hosts run without a secret, unless they name one.
// Unlike -open, the variable also suits releases that were open by default.
func (l *lab) open() *lab {
	l.env = []string{"SCAGENT_OPEN=true"}
	return l
}

// strangers is hosts for hosts that don't share root's default secret.
func (l *lab) strangers(n int) []*host {
	l.t.Helper()
	those := l.hosts(n)
	for _, h := range those {
		h.ownSecret()
	}
	return those
}

// ownSecret gives the host an empty /etc/scagent of its own.
func (h *host) ownSecret() {
	h.lab.t.Helper()
	if err := h.OwnSecret(); err != nil {
		h.lab.t.Fatal(err)
	}
}

// hosts returns n hosts on a network of their own: 10.77.0.1, 10.77.0.2 and so on.
func (l *lab) hosts(n int) []*host {
	l.t.Helper()
	those := make([]*host, n)
	for i := range those {
		those[i] = l.host()
	}
	l.connect("10.77.0", those...)
	return those
}

// connect joins hosts by a bridge to a network: the first gets the address
// prefix.1, the second prefix.2 and so on. Multicast goes to the network that a
// host was connected to first. It returns the bridge.
func (l *lab) connect(prefix string, those ...*host) *host {
	l.t.Helper()
	var list []*hosts.Host
	for _, h := range those {
		list = append(list, h.Host)
	}
	bridge, err := l.Connect(prefix, list...)
	if err != nil {
		l.t.Fatal(err)
	}
	return &host{bridge, l}
}

// ttl sets the host's default TTL for packets.
func (h *host) ttl(n int) {
	h.lab.t.Helper()
	h.sh(fmt.Sprintf("echo %d > /proc/sys/net/ipv4/ip_default_ttl", n)).ok(h.lab.t)
}

// sh runs a line of the shell.
func (h *host) sh(line string) *result {
	h.lab.t.Helper()
	return start(h.lab.t, h.Command("sh", "-c", line)).await()
}

// start starts the program.
func (h *host) start(args ...string) *process {
	h.lab.t.Helper()
	return start(h.lab.t, h.Command(append([]string{binary(h.lab.t)}, args...)...))
}

// scagent runs the program.
func (h *host) scagent(args ...string) *result {
	h.lab.t.Helper()
	return h.start(args...).await()
}

// inside runs f in the network namespace of the host. Sockets that f opens belong to the host,
// except those opened by new goroutines. f must not start processes.
func (h *host) inside(f func()) {
	h.lab.t.Helper()
	if err := h.Inside(f); err != nil {
		h.lab.t.Fatal(err)
	}
}

// file makes a file that all hosts see, and returns its path.
func (l *lab) file(name, content string) string {
	l.t.Helper()
	path := filepath.Join(l.dir, name)
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		l.t.Fatal(err)
	}
	return path
}

// read returns the lines of a file in the lab's directory, none if it is not there.
func (l *lab) read(name string) []string {
	f, err := os.Open(filepath.Join(l.dir, name))
	if err != nil {
		return nil
	}
	defer f.Close()
	var lines []string
	for s := bufio.NewScanner(f); s.Scan(); {
		lines = append(lines, s.Text())
	}
	return lines
}

// remove removes a file of the lab's directory.
func (l *lab) remove(name string) {
	l.t.Helper()
	if err := os.Remove(filepath.Join(l.dir, name)); err != nil {
		l.t.Fatal(err)
	}
}
