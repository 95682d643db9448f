package invite

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/test/harness/beacontest"
)

var enclosed = &Code{Node: strings.Repeat("a", nodeChars), Key: [keyBytes]byte{7}, Cluster: "default", Addrs: []string{"10.0.0.1:44201"}}

func TestShortCodeIsReadAsPeopleTypeIt(t *testing.T) {
	want := ShortCode{"k7mq2xvdolbg"}
	for _, text := range []string{"k7mq-2xvd-olbg", "K7MQ2XVDOLBG", " k7mq 2xvd olbg\r\n", "k7mq-2xvd-0189"} {
		if got, err := ParseShort(text); got != want || err != nil {
			t.Errorf("ParseShort(%q) = %s, %v", text, got.chars, err)
		}
	}

	for _, text := range []string{"", "k7mq-2xvd-olb", "k7mq-2xvd-olbgg", "k7mq-2x_d-olbg"} {
		if _, err := ParseShort(text); err == nil || strings.Contains(err.Error(), "k7mq") {
			t.Errorf("ParseShort(%q) = %v, want an error without the text", text, err)
		}
	}

	if printed := fmt.Sprint(want, Typed{Short: want}); strings.Contains(printed, "k7mq") {
		t.Errorf("the code is printed as %s", printed)
	}
}

// The golden file fixes the format and the number of rounds, on which two releases must agree.
func TestEnvelopeOpensOnlyWithItsCode(t *testing.T) {
	short, _ := ParseShort("k7mq-2xvd-5rtw")
	envelope, err := os.ReadFile("testdata/envelope")
	if err != nil {
		t.Fatal(err)
	}

	if got, err := short.Open(envelope); err != nil || !reflect.DeepEqual(got, enclosed) {
		t.Errorf("Open = %+v, %v; want %+v", got, err, enclosed)
	}
	if _, err := NewShortCode().Open(envelope); err == nil {
		t.Error("another code opens the envelope")
	}

	again, _ := short.Seal(enclosed)
	if bytes.Equal(again[:1+saltBytes], envelope[:1+saltBytes]) {
		t.Error("two envelopes have the same salt")
	}
}

func FuzzEnvelope(f *testing.F) {
	defer func(before int) { rounds = before }(rounds)
	rounds = 1

	short := ShortCode{"k7mq2xvd5rtw"}
	envelope, _ := short.Seal(enclosed)
	list, _ := json.Marshal([][]byte{envelope, envelope[:1+saltBytes], nil})
	f.Add(envelope)
	f.Add(list)

	f.Fuzz(func(t *testing.T, b []byte) {
		envelopes, _ := readEnvelopes(bytes.NewReader(b))
		if len(envelopes) > MaxEnvelopes {
			t.Fatalf("a host can offer %d envelopes", len(envelopes))
		}

		for _, e := range append(envelopes, b) {
			if c, err := short.Open(e); err == nil && !reflect.DeepEqual(c, enclosed) {
				t.Fatalf("a forged envelope contains %+v", c)
			}
		}
	})
}

func TestSearchAsksLimitedNumberOfInviters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lan := beacontest.New()
		var dials atomic.Int32
		guest := Guest{File: filepath.Join(t.TempDir(), "secret"), LAN: lan, Dial: func(context.Context, string) (net.Conn, error) {
			dials.Add(1)
			return nil, errors.New("refused")
		}}

		time.AfterFunc(time.Second, func() {
			for port := range uint16(200) {
				at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(1 + port/10)}), 1+port)
				datagram, _ := at.AppendBinary([]byte("\x5c\xa6\x42\x49\x01"))
				lan.Inject(beacon.Packet{Data: datagram, From: at.Addr(), TTL: 255})
			}
		})

		_, err := guest.Find(t.Context(), Typed{Short: NewShortCode()})
		if !errors.As(err, new(*RetryError)) || dials.Load() != maxInviters {
			t.Errorf("Find = %v after %d dials, want a RetryError after %d", err, dials.Load(), maxInviters)
		}
	})
}

func TestCodeIsNotTakenForHost(t *testing.T) {
	if err := CheckNotCodes([]string{"web1", "K7mq-2xvd-5rtw"}); err == nil || strings.Contains(err.Error(), "2xvd") {
		t.Errorf("got %v, want an error without the code", err)
	}
	if err := CheckNotCodes([]string{"node-east-0001", "prod-east-main:44201"}); err != nil {
		t.Error(err)
	}
}
