package membership

import (
	"errors"
	"io"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestCheckClusterJoinsNobody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		n := l.start(0, nil)
		l.start(1, nil)
		l.start(2, func(c *Config) { c.Cluster = "other" })
		for ip, want := range map[string]error{testIP(1): nil, testIP(2): ErrCluster} {
			if err := n.CheckCluster(t.Context(), netip.AddrPortFrom(netip.MustParseAddr(ip), DefaultPort)); !errors.Is(err, want) {
				t.Errorf("CheckCluster(%s) = %v, want %v", ip, err, want)
			}
		}
		time.Sleep(time.Minute)
		if ms := n.Members(); len(ms) != 1 {
			t.Errorf("members %+v, want only this node", ms)
		}
	})
}

func TestPingUsesUDP(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		n, other := l.start(0, nil), l.start(1, nil)
		if _, err := n.Join(t.Context(), testIP(1)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if err := n.Ping(other.Self().ID); err != nil {
			t.Errorf("Ping of a member = %v", err)
		}
		if err := n.Ping(testID(7)); !errors.Is(err, ErrUnknownMember) {
			t.Errorf("Ping of an unknown id = %v, want ErrUnknownMember", err)
		}
		other.Close()
		if err := n.Ping(other.Self().ID); err == nil {
			t.Error("Ping of a closed member = nil, want an error")
		}
	})
}

// The listener answers like package port.
func TestSecretIsDetectedByPlainHTTPResponse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		n := l.start(0, nil)
		for ip, answer := range map[string]string{
			"10.5.5.5": "HTTP/1.1 400 Bad Request\r\nContent-Length: 42\r\n\r\nthis pool has a secret: use https instead\n",
			"10.5.5.6": "",
		} {
			listener, packets, err := l.net.Host(ip).Listen(t.Context(), ip+":44201")
			if err != nil {
				t.Fatal(err)
			}
			defer packets.Close()
			defer listener.Close()
			go func() {
				if c, err := listener.Accept(); err == nil {
					c.Read(make([]byte, 512))
					io.WriteString(c, answer)
					c.Close()
				}
			}()
			if got := n.hasSecret(netip.AddrPortFrom(netip.MustParseAddr(ip), DefaultPort)); got != (answer != "") {
				t.Errorf("hasSecret with the response %q = %t", answer, got)
			}
		}
	})
}

func TestJoinSaysThatPoolRequiresSecret(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		listener, packets, err := l.net.Host("10.5.5.5").Listen(t.Context(), "10.5.5.5:44201")
		if err != nil {
			t.Fatal(err)
		}
		defer packets.Close()
		defer listener.Close()

		go func() {
			for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
				c.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
				if request, _ := io.ReadAll(c); strings.HasPrefix(string(request), "GET ") {
					io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\nthis pool has a secret: use https instead\n")
				}
				c.Close()
			}
		}()

		n := l.start(0, func(c *Config) { c.Seeds = []string{"10.5.5.5"} })
		const want = "can't join 10.5.5.5: its pool requires a secret; hint: "
		if _, err := n.Join(t.Context(), "10.5.5.5"); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("Join = %v, want %q", err, want)
		}

		time.Sleep(10 * time.Second)
		if got := n.SeedFailures(); len(got) != 1 || !strings.HasPrefix(got[0].Err.Error(), "its pool requires a secret; hint: ") {
			t.Errorf("SeedFailures = %v, want only the missing secret", got)
		}
	})
}
