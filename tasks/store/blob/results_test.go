package blob

import (
	"bytes"
	"crypto/rand"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"sync/atomic"
	"testing"
)

// receiveWith stages b on the link's sender, and receives it in to with the base earlier. It returns
// the blob's name on the sender and its hash.
func (l *meteredLink) receiveWith(t *testing.T, to *Store, earlier, b []byte) (name, hash string) {
	t.Helper()
	name, size, err := l.from.StageBytes(b)
	if err != nil {
		t.Fatal(err)
	}

	k := Kin{OnAnyLink: true, Bases: []Member{{Hash: mustPut(t, to, earlier), Name: "old"}}, Name: "new"}
	hash, err = to.receiveIn(t.Context(), Wishes{Kin: k}, &http.Client{Transport: l}, "http://host"+Path+name, size)
	if err != nil {
		t.Fatalf("Receive = %v", err)
	}
	return name, hash
}

func TestResultThatEqualsAnInputIsNotWrittenAgain(t *testing.T) {
	inBubble(t, func(t *testing.T, l *meteredLink) {
		s := openWithChunks(t, t.TempDir()+"/blobs")
		data := bytes.Repeat([]byte("result"), 100_000)
		want := mustPut(t, s, data)
		commits := s.lastN

		if _, hash := l.receiveWith(t, s, data, data); hash != want {
			t.Errorf("Receive = %s, want %s", hash, want)
		}
		if holds := s.lookup(want).holds; holds != 1 || s.lastN != commits+1 { // receiveWith has put the input again
			t.Errorf("the blob has %d holds after %d writes, want 1 and 1", holds, s.lastN-commits)
		}
	})
}

func TestCachedResultIsHashedOnlyForOtherHosts(t *testing.T) {
	inBubble(t, func(t *testing.T, l *meteredLink) {
		data := bytes.Repeat([]byte("result"), 100_000)
		staged, _ := l.receiveWith(t, openWithChunks(t, t.TempDir()+"/blobs"), data[1:], data)

		// A wrong hash shows whether the store has computed its own.
		claimed := sum([]byte("something else"))
		l.from.Cache.AddResult(staged, claimed, "receiver")

		for _, host := range []string{"receiver", "other"} {
			h, err := l.from.fetchFrom(t.Context(), &http.Client{Transport: l}, "http://"+host+Path+claimed, claimed, int64(len(data)), nil)
			if err == nil {
				h.Close()
			}
			if isServed := err == nil; isServed != (host == "receiver") {
				t.Errorf("Fetch from %s = %v", host, err)
			}
		}
	})
}

// The base has the same chunk list as the result, but other bytes. Only the checksum can reveal that.
func TestResultIsNotMistakenForABaseWithTheSameChunks(t *testing.T) {
	for name, tail := range map[string]string{"all chunks": "", "all but the last": "more"} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, l *meteredLink) {
				s := openWithChunks(t, t.TempDir()+"/blobs")
				data := noise(1 << 20)
				base := slices.Clone(data)
				base[len(base)/3]++

				l.receiveWith(t, s, data[1:], data) // the index now has the chunks of data
				s.indexes.byKey[indexKey{hash: sum(base)}] = s.indexes.byKey[indexKey{hash: sum(data)}]
				s.indexes.forget(indexKey{hash: sum(data)})

				result := slices.Concat(data, []byte(tail))
				if _, hash := l.receiveWith(t, s, base, result); hash != sum(result) {
					t.Errorf("Receive = %s, want %s", hash, sum(result))
				}
				mustHave(t, s, result)
			})
		})
	}
}

func TestCachedResultThatChangedAfterItWasSentIsNotUsed(t *testing.T) {
	inBubble(t, func(t *testing.T, l *meteredLink) {
		data := bytes.Repeat([]byte("result"), 100_000)
		staged, hash := l.receiveWith(t, openWithChunks(t, t.TempDir()+"/blobs"), data[1:], data)
		if err := os.WriteFile(l.from.lookup(staged).path, bytes.ToUpper(data), 0o600); err != nil {
			t.Fatal(err)
		}

		l.from.Cache.AddResult(staged, hash, "host")
		if h, err := l.from.fetchFrom(t.Context(), &http.Client{Transport: l}, "http://host"+Path+hash, hash, int64(len(data)), nil); err == nil {
			h.Close()
			t.Error("Fetch has returned the changed file")
		}
	})
}

func TestDifferencesShareOneConnection(t *testing.T) {
	from, to := openWithChunks(t, t.TempDir()+"/blobs"), openWithChunks(t, t.TempDir()+"/blobs")

	var connections atomic.Int32
	server := httptest.NewUnstartedServer(from)
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	server.Start()
	defer server.Close()

	data := make([]byte, 4<<20)
	rand.Read(data)
	k := Kin{OnAnyLink: true, Bases: []Member{{Hash: mustPut(t, to, data), Name: "app"}}, Name: "app"}

	for range 3 {
		rand.Read(data[:100_000])
		name, size, _ := from.StageBytes(data) // if this fails, so does Receive
		if _, err := to.receiveIn(t.Context(), Wishes{Kin: k}, server.Client(), server.URL+Path+name, size); err != nil {
			t.Fatal(err)
		}
	}
	if got := connections.Load(); got != 1 {
		t.Errorf("three downloads have opened %d connections, want 1", got)
	}
}

func TestResultThatReplacesAFileWithACopyOfAnotherIsNotDownloaded(t *testing.T) {
	inBubble(t, func(t *testing.T, l *meteredLink) {
		s := openWithChunks(t, t.TempDir()+"/blobs")
		k := Kin{OnAnyLink: true, Name: "b"}
		var copied []byte
		for copied = range slices.Chunk(noise(5<<20), 1<<20) {
			k.Bases = append(k.Bases, Member{Hash: mustPut(t, s, copied), Name: string(rune('b' + len(k.Bases)))})
		}

		name, size, err := l.from.StageBytes(copied)
		if err != nil {
			t.Fatal(err)
		}
		hash, err := s.receiveIn(t.Context(), Wishes{Kin: k}, &http.Client{Transport: l}, "http://host"+Path+name, size)
		if err != nil || hash != sum(copied) || l.bytes > size/10 {
			t.Errorf("Receive = %s, %v after %d bytes; want %s without a download", hash, err, l.bytes, sum(copied))
		}
	})
}
