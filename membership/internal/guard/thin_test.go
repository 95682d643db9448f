package guard

import (
	"bytes"
	"testing"
)

func TestThinRemovesOnlyUnwantedAnnouncements(t *testing.T) {
	other := goodAlive()
	other.Node = bob
	ofAlice := wire(MsgAlive, goodAlive())
	ofBob := wire(MsgAlive, other)
	user := []byte{byte(MsgUser), 1, 2}
	packet := func(b []byte) []byte { return labelled(withCRC(b)) }

	for name, c := range map[string]struct{ in, want []byte }{
		"none":     {packet(ofBob), packet(ofBob)},
		"some":     {packet(compound(user, ofAlice, ofBob)), packet(compound(user, ofBob))},
		"all":      {packet(compound(ofAlice, ofAlice)), nil},
		"only one": {labelled(ofAlice), nil},
	} {
		got := testGuard().Thin(c.in, func(node string, _ uint32) bool { return node != alice })
		if !bytes.Equal(got, c.want) {
			t.Errorf("%s: Thin = %q, want %q", name, got, c.want)
		}
	}
}
