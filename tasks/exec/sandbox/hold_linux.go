package sandbox

import (
	"os"
	"os/signal"

	"golang.org/x/sys/unix"
)

// Hold mounts the Box without running a program, so that programs can run in b.Joined(). user and
// home have the same meaning as Request.User and Request.Home. The caller must call unmount after
// the last of these programs.
func (b *Box) Hold(user *User, home string) (unmount func(), err error) {
	mounted := make(chan struct{})
	released := make(chan struct{})
	hold := func(r *Request) error {
		r.Joinable = true
		r.Sys.Setsid = true

		h, err := b.mount(&order{User: user, Home: home, Hold: true}, r)
		if err != nil {
			return err
		}
		defer h.abort()

		close(mounted)
		<-released
		return nil
	}

	reaped := make(chan error)
	go func() {
		err := withOwnHelper(hold)
		b.Close()
		reaped <- err
	}()

	select {
	case err := <-reaped:
		return nil, err
	case <-mounted:
	}

	return func() {
		close(released)
		<-reaped
	}, nil
}

// holdNamespaces keeps the helper process alive until the agent closes the socket. A pid namespace needs its process 1.
func holdNamespaces(socket *os.File) int {
	signal.Ignore(unix.SIGCHLD) // the kernel then reaps the orphans
	signal.Ignore(passedOn...)

	socket.Read(make([]byte, 1))
	return 0
}
