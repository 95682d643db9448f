package port_test

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/port/memnet"
)

// answer opens a connection that another Port expects.
func answer(t *testing.T, p *port.Port, addr string, token port.Token) error {
	c, err := p.DialToken(t.Context(), addr, token)
	if err != nil {
		return err
	}
	return p.Admit(c)
}

// A node behind a firewall opens the connection, and the other node uses it as if it had dialled.
func TestAnsweredConnectionIsSortedAsAccepted(t *testing.T) {
	for name, secured := range map[string]bool{"open": false, "secured": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := memnet.New()
				var server, client *tls.Config
				if secured {
					server, client = serverTLS(t), &tls.Config{InsecureSkipVerify: true}
				}
				p := open(t, port.Config{Bind: ipA, Network: n.Host(ipA), TLS: server})
				shut := open(t, port.Config{Bind: ipB, Network: n.Host(ipB), TLS: server})
				n.Firewall(ipB)
				e := p.Expect()
				defer e.Close()
				if err := answer(t, shut, p.Addr().String(), e.Token); err != nil {
					t.Fatalf("Answer() = %v", err)
				}
				c, err := p.Secure(t.Context(), port.SortLink, <-e.Conn(), client)
				if err != nil {
					t.Fatalf("Secure() = %v", err)
				}
				defer c.Close()
				io.WriteString(c, "\x5cSCL")
				got := accept(t, shut.Links())
				wantText(t, got, "\x5cSCL")
				time.Sleep(time.Minute) // no deadline is left
				io.WriteString(got, "hello")
				wantText(t, c, "hello")
			})
		})
	}
}

func TestUnexpectedTokenIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New()
		p := open(t, port.Config{Bind: ipA, Network: n.Host(ipA)})
		other := open(t, port.Config{Bind: ipB, Network: n.Host(ipB)})
		used, closed := p.Expect(), p.Expect()
		closed.Close()
		for _, token := range []port.Token{used.Token, used.Token, closed.Token, {}} {
			if err := answer(t, other, p.Addr().String(), token); err != nil {
				t.Fatalf("Answer() = %v", err)
			}
			synctest.Wait()
		}
		if got := p.Stats(); got.Refused[port.RefusedToken] != 3 || got.Sorted[port.SortCalled] != 4 {
			t.Errorf("Stats() = %+v; want all but the first of 4 refused", got)
		}
		first := <-used.Conn()
		used.Close()
		io.WriteString(first, "GET")
		wantText(t, accept(t, other.HTTP()), "GET")
		first.Close()

		late := p.Expect()
		answer(t, other, p.Addr().String(), late.Token)
		synctest.Wait()
		late.Close() // with a connection that nobody received
		synctest.Wait()
		if got := other.Strangers(); got != 0 {
			t.Errorf("%d strangers; want that the connection of a closed token is closed", got)
		}
		other.Close()
		if err := answer(t, other, p.Addr().String(), late.Token); !errors.Is(err, net.ErrClosed) {
			t.Errorf("Answer() after Close = %v, want net.ErrClosed", err)
		}
	})
}
