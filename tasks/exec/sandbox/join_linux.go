package sandbox

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// namespaceKinds names the namespaces of a Box as /proc does. The user namespace is found as the owner of the first one.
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

// join moves this thread into the namespaces that follow the order, and gives up the rights for that. Only its
// children are in the pid namespace of an image, so the task cannot see this process.
func (o *order) join(socket *os.File) error {
	// A thread can change its mounts only if it shares its root with no other.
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
		os.Setenv(name, value) // no error: another process had the same entry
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
