package sandbox

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// namespaceKinds returns the namespaces that the Box uses, by their names in /proc/PID/ns. The user
// namespace isn't listed, because it is found as the owner of the first one.
func (b *Box) namespaceKinds() []string {
	if b.Image != nil {
		return []string{"mnt", "ipc", "pid"}
	}
	return []string{"mnt"}
}

// openNamespaces opens the namespaces of a helper process that still waits for its order.
func (b *Box) openNamespaces(pid int) *namespaces {
	n := &namespaces{}
	for _, kind := range b.namespaceKinds() {
		file, err := os.Open(fmt.Sprintf("/proc/%d/ns/%s", pid, kind))
		if err != nil {
			n.err = err
			break
		}
		n.files = append(n.files, file)
	}
	return n
}

// sendOrder tells a helper process to join the namespaces, and to carry out o there.
func (n *namespaces) sendOrder(socket *os.File, o *order) error {
	if !isRoot() {
		if err := send(socket, &order{JoinOwner: true}, n.files[0]); err != nil {
			return err
		}
	}

	o.Join = true
	o.Login = n.login
	if err := send(socket, o, nil); err != nil {
		return err
	}

	for _, file := range n.files {
		if err := send(socket, &answer{}, file); err != nil {
			return err
		}
	}
	return nil
}

// join receives the namespaces that the agent sends after the order, moves this thread into them,
// and drops its privileges. Only the thread's children enter an image's pid namespace, so the task
// cannot see this process.
func (o *order) join(socket *os.File) error {
	// A thread can switch mount namespaces only if it doesn't share its root directory with other
	// threads.
	if err := unix.Unshare(unix.CLONE_FS); err != nil {
		return os.NewSyscallError("unshare", err)
	}

	for _, kind := range o.Box.namespaceKinds() {
		file, err := receive(socket, &answer{})
		if err != nil {
			return err
		}

		err = unix.Setns(int(file.Fd()), 0)
		file.Close()
		if err != nil {
			return fmt.Errorf("join the %s namespace: %w", kind, err)
		}
	}

	for _, entry := range o.Login {
		name, value, _ := strings.Cut(entry, "=")
		os.Setenv(name, value) // can't fail, since the entry comes from another process's environment
	}

	if err := o.dropRights(); err != nil {
		return fmt.Errorf("drop privileges: %w", err)
	}
	return nil
}

// loginEntries returns the LoginVariables of this process.
func loginEntries() (entries []string) {
	for _, name := range LoginVariables {
		if value := os.Getenv(name); value != "" {
			entries = append(entries, name+"="+value)
		}
	}
	return entries
}
