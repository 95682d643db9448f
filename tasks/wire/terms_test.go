package wire

import (
	"encoding/hex"
	"testing"
	"time"
)

func TestTermsAreSentOnlyWhenTheyChange(t *testing.T) {
	var l Link
	terms := Terms{Stated: true, Forced: true, Detached: true, GiveUp: time.Second}

	frame := l.appendChangedTermsLocked(nil, terms)
	if got, want := hex.EncodeToString(frame), "000000091a03000000003b9aca00"; got != want {
		t.Errorf("the frame is %s, want %s", got, want)
	}
	if again := l.appendChangedTermsLocked(nil, terms); len(again) != 0 {
		t.Errorf("equal terms are sent again: %x", again)
	}

	var got Terms
	body := frame[headerBytes:]
	if ok := decodeTerms(append(body, "later fields"...), &got); !ok || got != terms {
		t.Errorf("decodeTerms = %+v, %t; want %+v", got, ok, terms)
	}
	if decodeTerms(body[:len(body)-1], &got) {
		t.Error("decodeTerms accepts a body that is cut off")
	}
}

func TestLeaseLastsUntilNextTerms(t *testing.T) {
	frame := appendTerms(nil, Terms{Lease: time.Second})
	if got, want := hex.EncodeToString(frame), "000000111a080000000000000000000000003b9aca00"; got != want {
		t.Errorf("the frame is %s, want %s", got, want)
	}

	var got Terms
	for _, want := range []Terms{{Stated: true, Lease: time.Second}, {Stated: true}} {
		if ok := decodeTerms(appendTerms(nil, want)[headerBytes:], &got); !ok || got != want {
			t.Errorf("decodeTerms = %+v, %t; want %+v", got, ok, want)
		}
	}
}

func TestDroppedFrameNamesOneOfTheStreams(t *testing.T) {
	frame := appendDropped(nil, Key{N: 2}, Stderr, 5)
	if got, want := hex.EncodeToString(frame), "0000001d2e0000000000000000000000000000000000000002020000000000000005"; got != want {
		t.Errorf("the frame is %s, want %s", got, want)
	}

	var l Link
	for stream, want := range []bool{false, true, true, false} {
		if got := l.handleDropped(appendDropped(nil, Key{}, Stream(stream), 5)[headerBytes:], nil); got != want {
			t.Errorf("handleDropped for stream %d = %t, want %t", stream, got, want)
		}
	}
}
