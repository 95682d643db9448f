package guard

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"
)

func TestEchoesAreDropped(t *testing.T) {
	echo := wire(MsgAlive, goodAlive())
	newer := wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Incarnation++ }))
	mail := []byte{byte(MsgUser), 1}

	for _, c := range []struct {
		name     string
		after    time.Duration
		in, want []byte // want is nil if nothing passes
		err      error
	}{
		{name: "alone", in: echo},
		{name: "only echoes", in: withCRC(compound(echo, echo))},
		{name: "among other messages", in: withCRC(compound(newer, echo, mail)), want: compound(newer, mail)},
		{name: "a newer announcement passes", in: newer, want: newer},
		{name: "a sent user message passes", in: mail, want: mail},
		{name: "an old announcement passes", after: echoTime, in: echo, want: echo},
		{name: "other parts are still checked", in: compound(echo, []byte{byte(MsgCompress)}), err: ReasonType},
		{name: "a malformed packet is still rejected", in: append(compound(echo, mail), 0), err: ReasonForm},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := testGuard()
				g.ObserveSent(labelled(withCRC(compound(echo, mail))))
				time.Sleep(c.after)

				var want []byte
				if c.want != nil {
					want = labelled(c.want)
				}

				got, err := g.CheckPacket(labelled(c.in), here)
				if !bytes.Equal(got, want) || err != c.err {
					t.Errorf("CheckPacket = %q, %v; want %q, %v", got, err, want, c.err)
				}
			})
		})
	}
}

func TestOldAnnouncementsAreForgotten(t *testing.T) {
	var e echoes
	now := time.Now()
	e.noteSent(wire(MsgAlive, goodAlive()), now)
	e.noteSent([]byte{byte(MsgUser)}, now.Add(echoTime))

	if e.sentAt != nil {
		t.Errorf("%d announcements are remembered after %v, want none", len(e.sentAt), echoTime)
	}
}
