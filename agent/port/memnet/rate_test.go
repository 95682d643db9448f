package memnet_test

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const rate = 100_000 // bytes a second

// transfer sends size bytes and checks that they arrive.
func transfer(t *testing.T, from, to net.Conn, size int) {
	text := strings.Repeat("0123456789", size/10)
	go io.WriteString(from, text)

	got := make([]byte, size)
	if _, err := io.ReadFull(to, got); err != nil || string(got) != text {
		t.Errorf("the %d bytes did not arrive unchanged: %v", size, err)
	}
}

// wantDuration runs the functions at the same time, and checks when the last one returns.
func wantDuration(t *testing.T, want time.Duration, functions ...func()) {
	t.Helper()

	began := time.Now()
	var wg sync.WaitGroup
	for _, f := range functions {
		wg.Go(f)
	}
	wg.Wait()

	if took := time.Since(began); took != want {
		t.Errorf("took %v, want %v", took, want)
	}
}

func TestRateLimitsEachDirectionUntilRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, b := pair(t)
		out := func() { transfer(t, a, b, 10*rate) }
		in := func() { transfer(t, b, a, 10*rate) }

		n.SetRate(ipA, rate)
		wantDuration(t, 10*time.Second, out)
		wantDuration(t, 10*time.Second, in)
		wantDuration(t, 10*time.Second, out, in)

		n.SetRate(ipA, 0)
		wantDuration(t, 0, out, in)
	})
}

func TestConnectionsShareRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, b := pair(t)
		l, _ := listen(t, n.Host(ipC), "["+ipC+"]:8")
		second, c := connect(t, n.Host(ipA), l)
		n.SetRate(ipA, rate)

		wantDuration(t, 2*time.Second, func() { transfer(t, a, b, rate) }, func() { transfer(t, second, c, rate) })

		// A short message waits for one turn of the other connection.
		write(t, a, strings.Repeat("x", 2*rate))
		wantDuration(t, (4096+10)*time.Second/rate, func() { transfer(t, second, c, 10) })
	})
}

func TestNarrowStreamSurvivesCutAndClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, b := pair(t)
		n.SetRate(ipB, rate)
		text := strings.Repeat("0123456789", rate/10)

		write(t, a, text)
		n.Cut(ipA, ipB)
		wantSilence(t, b)

		n.SetRate(ipB, 0)
		write(t, a, "end")
		a.Close()
		n.HealAll()
		if got, err := io.ReadAll(b); err != nil || string(got) != text+"end" {
			t.Errorf("ReadAll = %d bytes, %v; want the %d written ones in order", len(got), err, len(text)+3)
		}
	})
}

func TestNarrowLinkDelaysAndDropsPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, _ := pair(t)
		_, atA := listen(t, n.Host(ipA), ipA+":7")
		_, atB := listen(t, n.Host(ipB), ipB+":8")
		n.SetRate(ipA, 2)

		send(t, atA, atB.LocalAddr(), "slow")
		send(t, atA, atB.LocalAddr(), "lost")
		wantDuration(t, 2*time.Second, func() { atB.ReadFrom(make([]byte, 4)) })

		time.Sleep(time.Minute)
		wantNoPacket(t, atB)
	})
}
