package port

import (
	"fmt"
	"net"
	"syscall"
	"testing"
)

func TestOwnWildcardSocketSharesItsPortWithBeacons(t *testing.T) {
	tcp, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()

	number := tcp.Addr().(*net.TCPAddr).Port
	packets, err := net.ListenPacket("udp4", fmt.Sprintf(":%d", number))
	if err != nil {
		t.Skip(err) // another program has that port
	}
	defer packets.Close()

	if err := new(Config).adopt(tcp, packets); err != nil {
		t.Fatal(err)
	}

	var value [4]byte
	if _, err := getsockopt(packets.(syscall.Conn), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, value[:]); value == [4]byte{} {
		t.Errorf("SO_REUSEADDR is not set: %v", err)
	}
}
