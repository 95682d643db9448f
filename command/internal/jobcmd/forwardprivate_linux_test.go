package jobcmd

import (
	"net"
	"os"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/suite"
)

// connectAs returns both ends of a connection that a user has made on the loopback.
func connectAs(t *testing.T, uid int) (dialled, accepted net.Conn) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()

	if err := checkPrivate(listener); err != nil {
		t.Skip(err) // as under qemu-user
	}

	runtime.LockOSThread()
	unix.Setfsuid(uid)
	dialled, err = net.Dial("tcp", listener.Addr().String())
	unix.Setfsuid(os.Geteuid())
	runtime.UnlockOSThread()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialled.Close() })

	if accepted, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	return dialled, accepted
}

func TestPrivatePortServesOwnUserAfterHalfClose(t *testing.T) {
	dialled, accepted := connectAs(t, os.Geteuid())
	dialled.(*net.TCPConn).CloseWrite()

	if err := checkOwnUser(accepted); err != nil {
		t.Error(err)
	}
}

func TestPrivatePortRefusesOtherUser(t *testing.T) {
	suite.Requires(t, suite.OtherUsers)

	for closes, want := range map[bool]string{false: "user ID 4242", true: "refused"} {
		dialled, accepted := connectAs(t, 4242)
		if closes {
			dialled.Close()
			accepted.Read(make([]byte, 1))
		}

		con := cmdtest.NewConsole("")
		f := &forwarder{env: &con.Env, private: true}
		f.carry(accepted)

		if said := con.Err.String(); !strings.Contains(said, want) {
			t.Errorf("forward says %q, want %q", said, want)
		}
	}
}
