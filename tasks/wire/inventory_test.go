package wire

import (
	"errors"
	"testing"

	"github.com/scagent/scagent/tasks/store/holdings"
)

func (r *recorder) AskInventory(_ *Link, most int)         { r.add("ask inventory %d", most) }
func (r *recorder) Hashed(_ *Link, name, hash string)      { r.add("hashed %.4s %.4s", name, hash) }
func (r *recorder) Inventory(_ *Link, keys []holdings.Key) { r.add("inventory %x", keys) }

func TestFramesAboutTheCacheReachTheirHandlers(t *testing.T) {
	const hash = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

	for want, frame := range map[string][]byte{
		"ask inventory 4096":            appendAskInventory(nil, 1<<20),
		"inventory [" + hash[:32] + "]": appendInventory(nil, []holdings.Key{holdings.KeyOf(hash)}),
		"hashed name 0123":              appendHashed(nil, "name", hash),
	} {
		rec := &recorder{}
		l := unconnectedLink(t, rec)
		body := frame[headerBytes:]

		err := l.handle(frameType(frame[4]), body)
		if got := rec.take(); err != nil || len(got) != 1 || got[0] != want {
			t.Errorf("handle = %v, with the calls %q; want %q", err, got, want)
		}
		if err := l.handle(frameType(frame[4]), body[:len(body)-1]); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s without its last byte: %v, want ErrMalformed", want, err)
		}
	}
}
