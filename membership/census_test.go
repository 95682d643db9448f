package membership

import (
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"strings"
	"testing"
)

func TestCensusIsCompatibleWithRelease4(t *testing.T) {
	sent := census{names: nameSum{count: 3, sum: 77}, versions: 99}
	load := figures{version: 300, busy: 2}
	ack := sent.encode([8]byte{1}, load)

	if got, _, _ := decodeCensus(ack); got != sent {
		t.Errorf("decodeCensus = %v, want %v", got, sent)
	}
	if got, ok := decodeFigures(ack[censusBytes:]); !ok || got != load {
		t.Errorf("the figures at their old offset = %v, %v; want %v", got, ok, load)
	}

	// The acks of release 4 end before or after the figures.
	for size := censusBytes; size < len(ack); size++ {
		got, _, _ := decodeCensus(ack[:size])
		if got.names != sent.names || got.mayExceed(sent) {
			t.Errorf("decodeCensus of %d bytes = %v, want no gap to %v", size, got, sent)
		}
	}
}

func TestVersionOfMetadataHasFixedInputWithoutFigures(t *testing.T) {
	m := meta{
		roles:     1,
		slots:     4,
		name:      "n",
		version:   "v",
		endpoints: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.1:2")},

		busy:           3,
		load:           Load{Average: 1},
		figuresVersion: 9,
		packed:         []byte("document"),
	}

	zeros := strings.Repeat("\x00", 16+1+3) // the digest, the reason and the load
	sum := sha256.Sum256([]byte("id.1\x02\x00\x01\x04\x00\x01n\x01v\x02" + zeros + "\x01\x04\x0a\x00\x00\x01\x00\x02\x00"))
	if got, want := versionOf("id.1", m), binary.BigEndian.Uint32(sum[:]); got != want {
		t.Errorf("versionOf = %x, want %x", got, want)
	}
}
