package duplex

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
)

func pair(t *testing.T, accept Acceptor) (client, worker *Conn) {
	near, far := net.Pipe()
	return New(t.Context(), near, nil), New(t.Context(), far, accept)
}

func TestStreamsCarryExactBytesSideBySide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, _ := pair(t, func(_ context.Context, s *Stream) {
			all, _ := io.ReadAll(s)
			s.Write(all)
			s.CloseWrite()
			s.Close()
		})

		var wg sync.WaitGroup
		for _, size := range []int{0, 1, maxBodyBytes + 1, windowBytes, 2*windowBytes + 1} {
			wg.Go(func() {
				want := make([]byte, size)
				rand.Read(want)

				s := client.Open()
				s.Write(want)
				s.CloseWrite()
				if got, err := io.ReadAll(s); err != nil || !bytes.Equal(got, want) {
					t.Errorf("echo = %d bytes, %v; want the %d that were sent", len(got), err, size)
				}
			})
		}
		wg.Wait()
	})
}

func TestUnreadStreamBlocksOnlyItsWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, worker := pair(t, nil)
		go func() {
			if n, err := client.Standard.Write(make([]byte, 2*windowBytes)); n != windowBytes || err == nil {
				t.Errorf("Write = %d, %v; want one window and an error", n, err)
			}
		}()
		synctest.Wait()

		io.WriteString(client.Control, "stop")
		client.Close()
		if got, err := io.ReadAll(worker.Control); string(got) != "stop" || !errors.Is(err, ErrLost) {
			t.Errorf("ReadAll = %q, %v; want stop and ErrLost", got, err)
		}
	})
}

func TestJoinReturnsRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, _ := pair(t, func(_ context.Context, s *Stream) { s.Refuse("no listener") })
		local, _ := net.Pipe()

		if err := client.Open().Join(t.Context(), local); !errors.Is(err, Refusal("no listener")) {
			t.Errorf("Join = %v, want the refusal", err)
		}
	})
}

func TestInvalidFrameEndsConnection(t *testing.T) {
	full := frame{typ: frameData, body: make([]byte, maxBodyBytes)}.appendTo(nil)
	for name, input := range map[string][]byte{
		"unknown type":      frame{typ: 99}.appendTo(nil),
		"unwanted stream":   frame{typ: frameOpen, stream: 3}.appendTo(nil),
		"long body":         frame{typ: frameData, body: make([]byte, maxBodyBytes+1)}.appendTo(nil),
		"beyond the window": bytes.Repeat(full, windowBytes/maxBodyBytes+1),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				near, far := net.Pipe()
				c := New(t.Context(), near, nil)
				far.Write(input)
				<-c.Done()
			})
		})
	}
}

const goldenFrame = "\x02\x00\x00\x01\x03\x00\x02hi"

func TestFrameKeepsItsBytes(t *testing.T) {
	if got := (frame{frameData, 259, []byte("hi")}).appendTo(nil); string(got) != goldenFrame {
		t.Errorf("frame = %q, want %q", got, goldenFrame)
	}
}

func FuzzReadFrame(f *testing.F) {
	f.Add([]byte(goldenFrame))
	f.Fuzz(func(t *testing.T, input []byte) {
		got, err := readFrame(bytes.NewReader(input), new([maxBodyBytes]byte))
		if err == nil && !bytes.HasPrefix(input, got.appendTo(nil)) {
			t.Errorf("readFrame(%q) = %+v, which has other bytes", input, got)
		}
	})
}

// lingerConn records whether its Close is a reset.
type lingerConn struct {
	net.Conn
	resets bool
}

func (c *lingerConn) SetLinger(seconds int) error {
	c.resets = seconds == 0
	return nil
}

func TestJoinResetsOnlyIncompleteConnection(t *testing.T) {
	for _, complete := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			client, _ := pair(t, func(_ context.Context, s *Stream) {
				if complete {
					s.CloseWrite()
				}
				s.Close()
			})
			pipe, _ := net.Pipe()
			local := &lingerConn{Conn: pipe}

			client.Open().Join(t.Context(), local)
			if local.resets == complete {
				t.Errorf("complete = %t, but reset = %t", complete, local.resets)
			}
		})
	}
}
