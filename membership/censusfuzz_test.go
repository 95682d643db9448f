package membership

import (
	"bytes"
	"testing"
)

// FuzzCensus checks that the payload of an ack has a bounded count, and survives a round trip.
func FuzzCensus(f *testing.F) {
	load := figures{version: 1, busy: 3}
	f.Add(census{versions: 7}.encode([8]byte{1}, load))
	f.Add(bytes.Repeat([]byte{0xff}, censusBytes))

	f.Fuzz(func(t *testing.T, b []byte) {
		c, sender, ok := decodeCensus(b)
		if !ok {
			return
		}
		if c.names.count < 0 || c.names.count > MaxMembers {
			t.Errorf("%x counts %d members", b, c.names.count)
		}
		if again, from, _ := decodeCensus(c.encode(sender, load)); again != c || from != sender {
			t.Errorf("%+v of %x came back as %+v of %x", c, sender, again, from)
		}
	})
}
