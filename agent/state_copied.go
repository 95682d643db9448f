package agent

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/backup"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/wire"
)

// If a state directory is copied to another host, both hosts have the same identity. The agent that
// started later then takes a new identity, and moves the copied state, including the queue, to a
// separate directory that no agent uses.

// ErrCopied is returned by Start if the state directory is a copy of another running node's, for
// example on a cloned machine. Create and start a new agent with the same configuration, which gets
// a new identity.
var ErrCopied = errors.New("the state directory was copied from another host, so it now has a new identity; hint: start the agent again")

// An agent whose state directory comes from another host searches the pool for that host. Until the
// search ends, it neither runs the stored tasks nor stores new ones. Only tests change these
// variables.
var (
	searchTimeAlone  = 10 * time.Second // the longest search if no other member is found; see searchTime
	searchTimeInPool = 3 * time.Second  // how long the search continues after the first member is found
)

const (
	searchTimeAtStart = 500 * time.Millisecond // how much of the search happens inside Start
	searchInterval    = 250 * time.Millisecond
	watchEvery        = 3 * time.Second
)

// copies finds other nodes with the identity of this one. Its fields are constant from the start on.
type copies struct {
	home  *home.Home
	self  doctor.Process
	pki   bool // the identity comes from a certificate (Config.PKI)
	conns *reach.Connector

	wasMoved bool // the state directory came from another host, as of this start

	known map[netip.AddrPort]bool // addresses that were already checked; used only by check

	dir atomic.Pointer[string] // where move puts the copied state; nil unless the state is a copy
}

// serveProcess responds with the node ID, boot ID and name of this agent.
func (c *copies) serveProcess(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(c.self) // an error means that the client is gone
}

// moved reports whether the state directory comes from another host.
func (c *copies) moved() bool {
	before, ok := readHostID(c.home.StateDir)
	now := hostIDOf(c.home.StateDir)
	return ok && !before.same(&now)
}

// confirm records that the state directory belongs to this host.
func (c *copies) confirm() {
	now := hostIDOf(c.home.StateDir)
	if before, _ := readHostID(c.home.StateDir); reflect.DeepEqual(before, now) {
		return
	}

	if err := home.WriteJSON(c.home.Path(hostFile), now); err != nil {
		c.conns.Logger.Warn("agent: the next start may look for another host with this state directory", "err", err)
	}
}

// searchOriginal searches the pool for a running node with this node's identity, and returns
// ErrCopied if that node is the original. The search lasts for the duration alone, but at most
// searchTimeInPool after another member was found.
func (c *copies) searchOriginal(ctx context.Context, alone time.Duration) error {
	began := time.Now()
	var among time.Time
	for {
		if err := c.check(ctx); err != nil {
			return err
		}

		if among.IsZero() && c.conns.Present() > 1 {
			among = time.Now()
		}
		searchedAlone := time.Since(began) >= alone
		searchedPool := !among.IsZero() && time.Since(among) >= searchTimeInPool
		if searchedAlone || searchedPool {
			return nil
		}

		if !wake.Wait(ctx, time.After(searchInterval)) {
			return ctx.Err()
		}
	}
}

// searchTime returns how long to search for the host that the state directory was copied from, if
// no other member is found. It is less than searchTimeAlone only if waiting could not reveal more.
func (a *Agent) searchTime() time.Duration {
	isNetworkDown := a.pool.Self().AddrPort.Addr().IsLoopback() && !a.hasFixedAddress()

	switch {
	case a.pool.HasContacts(): // they may be slow to answer, or not reachable yet
		return searchTimeAlone
	case !a.cfg.Multicast: // there is nobody to ask
		return 0
	case isNetworkDown: // a cloned machine may still be booting
		return searchTimeAlone
	}

	// The beacon asks three times in its first second, and members answer within half a second.
	return searchTimeInPool
}

// watch periodically checks for another node with this identity. It returns when this node must
// take a new identity, or when ctx ends.
func (c *copies) watch(ctx context.Context) {
	for c.dir.Load() == nil && wake.Wait(ctx, c.conns.Beat(watchEvery)) {
		c.check(ctx)
	}
}

// check returns ErrCopied if another live node has had this identity for longer. Close then
// moves the copied state away, so that the next start gives this node a new identity.
func (c *copies) check(ctx context.Context) error {
	for _, m := range c.conns.Pool.Copies() {
		if m.ID != c.self.ID || c.known[m.AddrPort] {
			continue
		}

		other, ok := c.conns.Identify(ctx, m.ID, m.AddrPort)
		if !ok { // the other node is gone, or this one cannot reach it
			continue
		}

		c.known[m.AddrPort] = true // log it once
		switch {
		case other.Boot == c.self.Boot: // another address of this host
			continue
		case membership.OlderBoot(c.self.Boot, other.Boot):
			c.conns.Logger.Warn("agent: another host is using a copy of this state directory, and will get a new identity",
				logs.Quoted("name", other.Name), "addr", m.AddrPort)
			continue
		case c.pki:
			c.conns.Logger.Error("agent: another host has the same certificate (each host needs its own)",
				logs.Quoted("name", other.Name), "addr", m.AddrPort)
			continue
		}

		dir := c.home.Path("copy-of-" + c.self.ID)
		if _, err := os.Lstat(dir); err == nil { // the name is taken by an earlier copy
			dir += "-" + c.self.Boot
		}
		c.dir.Store(&dir)

		c.conns.Logger.Warn(fmt.Sprintf("agent: the state directory was copied from %q at %s, which is still running. This host gets a new identity and won't run the copied queue. "+
			"If that host is ever gone for good, take over its queue with: scagent agent -state-dir %s", other.Name, m.AddrPort, tasks.QuoteWord(dir)))
		return ErrCopied
	}
	return nil
}

// move moves the state of the copied identity to a state directory of its own.
// All of its files are closed by then.
func (c *copies) move() error {
	dir := *c.dir.Load()
	err := os.MkdirAll(dir, 0o700)
	if o, ok := home.ReadOwner(c.home.StateDir); ok && err == nil {
		err = home.WriteOwner(dir, o) // records which cluster the queue belongs to
	}

	for _, name := range []string{hostFile, namesFile, "journal", "blobs", backup.ReplicaDir, "boot", "node.key"} { // the key last, because the rest is useless without it
		if err == nil {
			err = os.Rename(c.home.Path(name), filepath.Join(dir, name))
		}
		if errors.Is(err, os.ErrNotExist) {
			err = nil
		}
	}

	if err != nil {
		return fmt.Errorf("move the copied state: %w", err)
	}
	return nil
}

// checkPeer returns an error if peer uses the identity of a running node on another host.
func (c *copies) checkPeer(conn net.Conn, peer wire.Hello) error {
	m, ok := c.conns.Pool.Member(peer.Node)
	laterBootOfLiveHost := ok && m.Status.Present() && !m.Traits.Has(membership.Replicated) && membership.OlderBoot(m.Boot, peer.Boot)
	if !laterBootOfLiveHost {
		return nil
	}

	from, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil {
		return nil
	}
	restarted := slices.ContainsFunc(m.Endpoints, func(e netip.AddrPort) bool { return e.Addr() == from.Addr().Unmap() })
	if restarted {
		return nil
	}
	return fmt.Errorf("%q at %s is running with the same identity, because the state directory was copied", m.Name, m.AddrPort)
}

// members returns the nodes that run with the identity of another member. They get no tasks.
func (c *copies) members(d *server.Directory) (list []api.Member) {
	for _, m := range c.conns.Pool.Copies() {
		am := d.Member(&m)
		am.Available = false
		am.Reason = "its state directory was copied from another host, so it gets no tasks until it has its own identity"
		list = append(list, am)
	}
	return list
}

// startQueue starts the hub and resumes the stored tasks. If the state directory comes from another
// host, the tasks wait until a search of the pool has failed to find that host. The error is
// ErrCopied if the host is found right away.
func (a *Agent) startQueue(ctx context.Context) error {
	if a.cfg.Temporary {
		a.hub.Start()
		if a.term != nil { // a submission for all workers needs the whole list
			a.pool.Join(ctx, a.cfg.Join...) // if this fails, the membership layer tries again
		}
		a.master.Resume()
		return nil
	}

	run := func() {
		a.copies.confirm()
		a.master.Resume()
		if a.keeper == nil {
			return
		}
		if err := a.keeper.Start(); err != nil {
			a.logger.Error("agent: this host can't act as a keeper", "err", err)
		}
	}

	moved := a.copies.wasMoved
	if moved {
		a.logger.Info("agent: the state directory came from another host or container, so jobs wait until the pool has been searched for that host",
			"dir", a.home.StateDir)
		if err := a.copies.searchOriginal(ctx, searchTimeAtStart); err != nil {
			a.pool.Leave(ctx)
			return err
		}
	}

	a.hub.Start()
	if !moved {
		run()
	}

	a.wg.Go(func() {
		if moved {
			if err := a.copies.searchOriginal(a.ctx, a.searchTime()-searchTimeAtStart); err == nil {
				run()
			}
		}
		a.copies.watch(a.ctx)
		a.end() // does nothing after Close
	})
	return nil
}

// end leaves the pool and closes Done, so that the program closes the agent. It waits for Start to
// finish first.
func (a *Agent) end() {
	for errors.Is(a.Leave(a.ctx), ErrNotStarted) {
		time.Sleep(searchInterval)
	}
}

// Copied reports whether the agent has found that its state directory is a copy of another running
// node's. The program must then close the agent and create a new one with the same configuration,
// which gets a new identity.
func (a *Agent) Copied() bool { return a.copies.dir.Load() != nil }

// hostFile is the file in the state directory with the hostID.
const hostFile = "host"

// hostID identifies a machine and the path of a state directory on it. The state directory contains
// the hostID of its last start.
type hostID struct {
	Machine string   `json:"machine"` // hash of the machine's ids and the path
	Cards   []string `json:"cards"`   // hardware addresses
	Name    string   `json:"name"`    // the host name; empty in old files
}

// hostIDOf returns the hostID of this machine for a state directory.
func hostIDOf(stateDir string) hostID {
	sum := sha256.New()
	for _, file := range []string{"/etc/machine-id", "/sys/class/dmi/id/product_uuid"} { // missing or unreadable files count as empty
		b, _ := os.ReadFile(file)
		fmt.Fprintf(sum, "%q ", b)
	}
	fmt.Fprintf(sum, "%q", stateDir)

	name, _ := ownership.Hostname()
	return hostID{Machine: hex.EncodeToString(sum.Sum(nil)[:16]), Name: name, Cards: port.Cards()}
}

// same reports whether h and o describe the same machine and path. Network cards may differ, as
// long as one is the same.
func (h *hostID) same(o *hostID) bool {
	return h.Machine == o.Machine &&
		(len(h.Cards) == 0 || len(o.Cards) == 0 || slices.ContainsFunc(h.Cards, func(c string) bool { return slices.Contains(o.Cards, c) }))
}

// readHostID returns the hostID of the last start with a state directory. ok is false if no start has left one.
func readHostID(stateDir string) (h hostID, ok bool) {
	ok = home.ReadJSON(filepath.Join(stateDir, hostFile), &h)
	return h, ok
}

// isHere reports whether a state directory was last used on this host, or not at all.
func isHere(stateDir string) bool {
	before, wasUsed := readHostID(stateDir)
	now := hostIDOf(stateDir)
	return !wasUsed || before.same(&now)
}

// distance ranks a state directory for this agent, where lower is better. Several hosts can share a
// home directory, so directories that were used under this host's name come first, and then those
// that were used on this machine.
func distance(stateDir string) (d int) {
	before, _ := readHostID(stateDir)
	now := hostIDOf(stateDir)

	hadNameEarlier := before.same(&now) && slices.Contains(readHostNames(stateDir).Names, nodeName(now.Name, 1))
	if before.Name != now.Name && !hadNameEarlier {
		d = 2
	}
	if !before.same(&now) {
		d++
	}
	return d
}
