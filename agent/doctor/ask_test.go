package doctor

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// serveAt answers connections on loopback, and returns the address.
func serveAt(t *testing.T, answer func(net.Conn)) netip.AddrPort {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			answer(c)
			c.Close()
		}
	}()
	return netip.MustParseAddrPort(l.Addr().String())
}

func says(text string) func(net.Conn) {
	return func(c net.Conn) {
		b := make([]byte, 16<<10)
		for n := 0; !strings.HasSuffix(string(b[:n]), "\r\n\r\n"); {
			k, err := c.Read(b[n:])
			if n += k; err != nil {
				return
			}
		}
		io.WriteString(c, text)
	}
}

func TestAskIdentifiesProgram(t *testing.T) {
	var d net.Dialer
	dial := func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer closed.Close()
	unused := func() netip.AddrPort { // last, so that no server of this test gets the port
		closed.Close()
		return netip.MustParseAddrPort(closed.Addr().String())
	}
	late := "HTTP/1.1 200 OK\r\nDate: " + time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat) + "\r\nContent-Length: 21\r\n\r\n{\"id\":\"x\",\"name\":\"n\"}"
	const secured = "HTTP/1.1 400 Bad Request\r\nContent-Length: 42\r\n\r\nthis pool has a secret: use https instead\n"
	noTLS := func(context.Context, net.Conn) (net.Conn, error) { return nil, tls.RecordHeaderError{} }
	expired := func(context.Context, net.Conn) (net.Conn, error) {
		return nil, fmt.Errorf("handshake: %w", x509.CertificateInvalidError{Reason: x509.Expired})
	}
	for _, c := range []struct {
		name  string
		at    netip.AddrPort
		asker Asker
		want  What
	}{
		{"an agent", serveAt(t, says(late)), Asker{Dial: dial}, Node},
		{"one with a secret", serveAt(t, says(secured)), Asker{Dial: dial}, Secured},
		{"one with another secret", serveAt(t, says(secured)), Asker{Dial: dial, Secure: noTLS}, OtherSecret},
		{"one without a secret", serveAt(t, says(late)), Asker{Dial: dial, Secure: noTLS}, Unsecured},
		{"one whose certificate is not valid now", serveAt(t, says(late)), Asker{Dial: dial, Secure: expired}, Expired},
		{"one that hangs up", serveAt(t, says("")), Asker{Dial: dial}, HangsUp},
		{"another web server", serveAt(t, says("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n")), Asker{Dial: dial}, NotAgent},
		{"another program", serveAt(t, says("SSH-2.0\r\n")), Asker{Dial: dial}, NotAgent},
		{"nobody", unused(), Asker{Dial: dial}, Refused},
		{"an address that must not be asked", netip.AddrPort{}, Asker{May: func(string) error { return errors.New("no") }}, NotAllowed},
	} {
		got := c.asker.Ask(t.Context(), c.at)
		if got.What != c.want {
			t.Errorf("%s: Ask = %+v, want %d", c.name, got, c.want)
		}
		if c.want == Node && (got.Name != "n" || !got.Dated || got.Ahead.Round(time.Minute) != -time.Hour || !c.asker.Large(t.Context(), c.at)) {
			t.Errorf("%s: Ask = %+v, want its name and its clock an hour behind", c.name, got)
		}
	}
}
