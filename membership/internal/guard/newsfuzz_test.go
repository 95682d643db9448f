package guard

import (
	"slices"
	"testing"
)

// FuzzHasNews checks that only the types of the messages decide, with or without a checksum.
func FuzzHasNews(f *testing.F) {
	f.Add(wire(MsgAck, wireAck{SeqNo: 1}), wire(MsgAlive, goodAlive()))
	f.Add([]byte{byte(MsgUser), byte(MsgDead)}, []byte{byte(MsgPing)})
	f.Add(withCRC(compound([]byte{byte(MsgDead)})), []byte{byte(MsgSuspect)})

	f.Fuzz(func(t *testing.T, a, b []byte) {
		g := testGuard()
		g.HasNews(labelled(a)) // a malformed packet must not cause a panic
		if len(a) == 0 || len(b) == 0 || len(a)+len(b) > MaxPacketBytes {
			return
		}

		news := []MessageType{MsgAlive, MsgSuspect, MsgDead}
		want := slices.Contains(news, MessageType(a[0])) || slices.Contains(news, MessageType(b[0]))
		for _, body := range [][]byte{compound(a, b), withCRC(compound(a, b))} {
			if got := g.HasNews(labelled(body)); got != want {
				t.Errorf("HasNews(%x) = %v, want %v", body, got, want)
			}
		}
	})
}
