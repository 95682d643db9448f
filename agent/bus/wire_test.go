package bus

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/test/harness/bounds"
)

var at = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func exampleHead() head {
	return head{boot: "b7", last: 300, lamport: 1000, quiet: 2 * time.Second, items: []item{
		{seq: 299, lamport: 998, at: at.Add(-150 * time.Millisecond), name: "build.done", data: message.Encoded(message.JSON, []byte(`{"ok":true}`))},
		{seq: 300, lamport: 1000, at: at, name: "tick"},
	}}
}

func exampleDirect() direct {
	return direct{request: true, from: "abcd", boot: "b7", number: 9, after: 300, patience: 10 * time.Second,
		item: item{lamport: 1001, at: at, name: "sum", data: message.Encoded(message.Msgpack, []byte{0x92, 2, 3})}}
}

// The bytes that other versions of this program read and write.
func TestGoldenBytes(t *testing.T) {
	h, l := exampleHead(), exampleDirect()
	var b strings.Builder
	for _, msg := range [][]byte{h.append(nil, at), l.encode(at), appendData(nil, message.Encoded(message.JSON, []byte("42")))} {
		b.WriteString(hex.EncodeToString(msg) + "\n")
	}
	want, err := os.ReadFile("testdata/messages.hex")
	if err != nil {
		t.Fatal(err)
	}
	if b.String() != string(want) {
		t.Errorf("a head, a direct event and a reply are\n%swant\n%s", b.String(), want)
	}
}

func TestMessagesRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the clock stands still
		h := exampleHead()
		got, err := decodeHead(h.append(nil, at))
		if err != nil || len(got.items) != 2 || time.Since(got.items[0].at) != 150*time.Millisecond || time.Since(got.items[1].at) != 0 {
			t.Fatalf("decodeHead = %+v, %v", got, err)
		}
		for i := range got.items {
			got.items[i].at = h.items[i].at
		}
		if !reflect.DeepEqual(got, h) {
			t.Errorf("decodeHead = %+v, want %+v", got, h)
		}
		e := exampleDirect()
		back, err := decodeDirect(e.encode(at))
		back.item.at = e.item.at
		if err != nil || !reflect.DeepEqual(back, e) {
			t.Errorf("decodeDirect = %+v, %v, want %+v", back, err, e)
		}
	})
}

// If the clock is behind the newest event, the time since the event before must not become huge.
func TestNegativeAgesBecomeZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := exampleHead()
		h.quiet = -5 * time.Millisecond
		if got, err := decodeHead(h.append(nil, at.Add(-time.Second))); err != nil || got.quiet != 0 || time.Since(got.items[1].at) != 0 {
			t.Errorf("decodeHead = %+v, %v; want quiet and the age of the last event to be 0", got, err)
		}
	})
}

func TestInvalidMessagesAreRejected(t *testing.T) {
	h, l := exampleHead(), exampleDirect()
	hb, lb := h.append(nil, at), l.encode(at)
	for n := range hb {
		if _, err := decodeHead(hb[:n]); !errors.Is(err, errMalformed) {
			t.Errorf("a head of %d bytes of %d = %v, want errMalformed", n, len(hb), err)
		}
	}
	for n := range lb {
		if _, err := decodeDirect(lb[:n]); !errors.Is(err, errMalformed) {
			t.Errorf("a direct event of %d bytes of %d = %v, want errMalformed", n, len(lb), err)
		}
	}
	for name, change := range map[string]func(*head, *direct){
		"a head whose events do not end with its last": func(h *head, _ *direct) { h.last++ },
		"a head of no event":                           func(h *head, _ *direct) { h.last, h.items = 0, nil },
		"an event with a bad name":                     func(h *head, _ *direct) { h.items[0].name = "a b" },
		"an unknown encoding":                          func(h *head, _ *direct) { h.items[0].data = message.Encoded(3, message.BytesOf(h.items[0].data)) },
		"data without an encoding": func(h *head, _ *direct) {
			h.items[0].data = message.Encoded(message.None, message.BytesOf(h.items[0].data))
		},
		"invalid JSON": func(h *head, _ *direct) {
			h.items[0].data = message.Encoded(message.EncodingOf(h.items[0].data), []byte("{\n"))
		},
		"a direct event with a number of events to all": func(_ *head, l *direct) { l.item.seq = 1 },
		"a direct event without a number":               func(_ *head, l *direct) { l.number = 0 },
		"too much data": func(_ *head, l *direct) {
			l.item.data = message.Encoded(message.EncodingOf(l.item.data), make([]byte, MaxDataBytes+1))
		},
	} {
		h, l := exampleHead(), exampleDirect()
		change(&h, &l)
		_, err1 := decodeHead(h.append(nil, at))
		_, err2 := decodeDirect(l.encode(at))
		if err1 == nil && err2 == nil {
			t.Errorf("%s is accepted", name)
		}
	}
	if _, err := decodeHead(append(hb, 0)); err == nil {
		t.Error("a head with an additional byte is accepted")
	}
}

// FuzzMessages decodes messages of other nodes: there is no panic, memory is bounded by a multiple
// of the size, and an accepted message can be encoded and decoded again.
func FuzzMessages(f *testing.F) {
	h, l := exampleHead(), exampleDirect()
	f.Add(h.append(nil, at))
	f.Add(l.encode(at))
	f.Add(append([]byte{4, 5}, h.append(nil, at)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		bounds.Input(t, b)
		defer bounds.Check(t)()
		if h, err := decodeHead(b); err == nil {
			if again, err := decodeHead(h.append(nil, time.Now())); err != nil || again.last != h.last || len(again.items) != len(h.items) {
				t.Errorf("%x is %+v, and then %+v, %v", b, h, again, err)
			}
		}
		if l, err := decodeDirect(b); err == nil {
			l.item.at = at
			if again, err := decodeDirect(l.encode(at)); err != nil || again.number != l.number || !bytes.Equal(message.BytesOf(again.item.data), message.BytesOf(l.item.data)) {
				t.Errorf("%x is %+v, and then %+v, %v", b, l, again, err)
			}
		}
		newTestBus(t, "me").deliverAnswer(&stream{}, 0, 0, b)
	})
}
