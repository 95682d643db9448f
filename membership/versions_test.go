package membership

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/scagent/scagent/membership/internal/guard"
)

func TestOldVersionNodeReceivesRejectionReason(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		n := l.start(0, nil)
		c := l.outsider().dial(n)
		defer c.Close()
		c.Write(append(oldLabel("default"), pushPull(nil)...))
		answer, _ := io.ReadAll(c)
		if len(answer) == 0 || guard.MessageType(answer[0]) != guard.MsgErr || !bytes.Contains(answer, []byte(`"n000" runs scagent v1.2.3`)) {
			t.Fatalf("the response is %q", answer)
		}
		d := codec.NewDecoderBytes(answer[1:], &codec.MsgpackHandle{})
		err := d.Decode(&struct{ Error string }{})
		if n := d.NumBytesRead(); err != nil || n != len(answer)-1 {
			t.Errorf("the response is not a valid memberlist message: %d of %d bytes, %v", n, len(answer)-1, err)
		}
	})
}

// startOldNode imitates a node of version 1 for nodes that join it.
func startOldNode(t *testing.T, l *lab, ip string, meta []byte) (dials *atomic.Int32) {
	t.Helper()
	listener, packets, err := l.net.Host(ip).Listen(t.Context(), ip+":44201")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close(); packets.Close() })
	dials = new(atomic.Int32)
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			dials.Add(1)
			label := make([]byte, len(oldLabel("default")))
			io.ReadFull(c, label)
			if bytes.Equal(label, oldLabel("default")) {
				c.Write(pushPull(nil, wireState{Name: guard.Name(testID(9), "1"), Addr: net.ParseIP(ip).To4(), Port: DefaultPort, Meta: meta, Incarnation: 1, Vsn: goodVsn}))
			}
			c.Close()
		}
	}()
	return dials
}

func TestOldVersionSeedIsNamedAndRetriedLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		dials := startOldNode(t, l, "10.5.5.5", []byte("\x01\x01\x03\x04\x00\x03old\x04v0.9\x01\x00"))
		n := l.start(0, func(c *Config) { c.Seeds = []string{"10.5.5.5"} })
		time.Sleep(time.Second)
		_, err := n.Join(t.Context(), "10.5.5.5")
		if !errors.Is(err, ErrVersion) || !strings.Contains(err.Error(), "the agent at 10.5.5.5:44201") || !strings.Contains(err.Error(), "v1.2.3") {
			t.Errorf("Join = %v", err)
		}
		time.Sleep(10 * time.Minute)
		if n := dials.Load(); n < 10 || n > 2*21 { // a second connection each time determines the version
			t.Errorf("dialed %d times in 10 minutes, want twice every 30 s at most", n)
		}
	})
}

func TestOtherClusterIsNotReportedAsOtherVersion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		l.start(1, func(c *Config) { c.Cluster = "other" })
		if _, err := l.start(0, nil).Join(t.Context(), testIP(1)); err == nil || errors.Is(err, ErrVersion) {
			t.Errorf("Join = %v", err)
		}
	})
}
