package content

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
)

// Speeds of links in bytes a second.
const (
	fastLink = 12_500_000
	slowLink = 500_000
)

// newNode starts a store on a host of the network. The id of a node is its address.
func newNode(t *testing.T, network *memnet.Network, number, rate int) *Store {
	ip := fmt.Sprint("10.0.0.", number)
	host := network.Host(ip)
	network.SetRate(ip, rate)

	dial := func(ctx context.Context, node string) (net.Conn, error) { return host.Dial(ctx, node+":80") }
	client := &http.Client{Transport: &blob.Bulk{Dial: dial}}
	s := &Store{Node: ip, Client: client, Bulk: client}
	s.Member = func(node string) (membership.Member, bool) {
		addr, err := netip.ParseAddrPort(node + ":80")
		return membership.Member{ID: node, AddrPort: addr, Status: membership.Alive}, err == nil
	}
	s.Sender = func(r *http.Request) (membership.Member, bool) { return s.Member(r.Header.Get(nodeHeader)) }
	s.Request = func(ctx context.Context, client *http.Client, method, node, path string) (*http.Response, error) {
		req, _ := http.NewRequestWithContext(ctx, method, "http://"+node+path, nil)
		return named{client.Transport, ip}.RoundTrip(req)
	}
	if err := s.Open(t.TempDir(), blob.Config{Budget: budget.New(budget.Config{Bytes: 1 << 30})}); err != nil {
		t.Fatal(err)
	}

	listener, packets, err := host.Listen(t.Context(), ip+":80")
	if err != nil {
		t.Fatal(err)
	}
	srv := &http.Server{Handler: s}
	go srv.Serve(listener)
	t.Cleanup(func() {
		s.Close()
		srv.Close()
		packets.Close()
		time.Sleep(time.Minute) // for the data on the links
	})
	return s
}

// spread sends a file to workers, in their order, and returns the time until the fast ones have it.
func spread(t *testing.T, size, workers int, slow ...int) (took time.Duration) {
	network := memnet.New()
	master := newNode(t, network, 100, fastLink)

	data := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(data)
	hash, _, err := master.Blobs.Put(t.Context(), bytes.NewReader(data), int64(size), blob.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	var fastOnes, slowOnes sync.WaitGroup
	began := time.Now()
	for i := 1; i <= workers; i++ {
		rate, group := fastLink, &fastOnes
		if slices.Contains(slow, i) {
			rate, group = slowLink, &slowOnes
		}

		worker := newNode(t, network, i, rate)
		group.Go(func() {
			f, err := worker.Fetch(ctx, master.Node, &tasks.Content{Blob: hash, Size: int64(size)}, blob.Kin{})
			if err == nil {
				f.Close()
			} else if ctx.Err() == nil {
				t.Errorf("Fetch on worker %d = %v", i, err)
			}
		})
		time.Sleep(5 * time.Millisecond)
	}

	fastOnes.Wait()
	took = time.Since(began)
	cancel()
	slowOnes.Wait()
	return took
}

func timeOfOne(size int) time.Duration { return time.Duration(size) * time.Second / fastLink }

func TestSlowHostDoesNotSlowTheChain(t *testing.T) {
	for _, c := range []struct {
		size int
		slow []int
	}{
		{5 << 20, []int{1}},
		{5 << 20, []int{3}},
		{3 << 20, []int{1}},
		{3 << 20, []int{2, 3}},
	} {
		t.Run(fmt.Sprint(c.size, c.slow), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				want := timeOfOne(c.size) + time.Duration(len(c.slow))*time.Second
				if took := spread(t, c.size, 5, c.slow...); took > want {
					t.Errorf("the fast workers took %v, want at most %v", took, want)
				}
			})
		})
	}
}

// The link of the master would need sixteen times as long for a copy to each worker.
func TestSmallFileReachesSixteenHostsAlmostAsFastAsOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 2 << 20
		if took, want := spread(t, size, 16), timeOfOne(size)*5/2; took > want {
			t.Errorf("sixteen workers took %v, want at most %v", took, want)
		}
	})
}

func TestManyFilesLeaveANarrowSenderAboutOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, count = 1 << 20, 10
		network := memnet.New()
		master := newNode(t, network, 100, slowLink)

		var files []tasks.Content
		random := rand.NewChaCha8([32]byte{})
		for range count {
			hash, _, err := master.Blobs.Put(t.Context(), io.LimitReader(random, size), size, blob.PutOptions{})
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, tasks.Content{Blob: hash, Size: size})
		}

		var all sync.WaitGroup
		for i := 1; i <= 4; i++ {
			worker := newNode(t, network, i, fastLink)
			all.Go(func() {
				for _, file := range files {
					f, err := worker.Fetch(t.Context(), master.Node, &file, blob.Kin{})
					if err != nil {
						t.Errorf("Fetch on %s = %v", worker.Node, err)
						return
					}
					f.Close()
				}
			})
		}
		all.Wait()

		if sent := network.Traffic(master.Node).Sent.StreamBytes; sent > count*size*12/10 {
			t.Errorf("the master has sent %d bytes for files of %d", sent, count*size)
		}
	})
}

func TestAssembledFileLeavesItsSenderOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 2 << 20
		network := memnet.New()
		master := newNode(t, network, 100, slowLink)

		var workers []*Store
		for i := 1; i <= 4; i++ {
			workers = append(workers, newNode(t, network, i, fastLink))
		}

		// send returns the time until all workers have the data.
		send := func(data []byte) time.Duration {
			hash, _, err := master.Blobs.Put(t.Context(), bytes.NewReader(data), size, blob.PutOptions{})
			if err != nil {
				t.Fatal(err)
			}

			began := time.Now()
			var all sync.WaitGroup
			for _, worker := range workers {
				all.Go(func() {
					f, err := worker.Fetch(t.Context(), master.Node, &tasks.Content{Blob: hash, Size: size}, blob.Kin{})
					if err != nil {
						t.Errorf("Fetch on %s = %v", worker.Node, err)
						return
					}
					f.Close()
				})
			}
			all.Wait()
			return time.Since(began)
		}

		data := make([]byte, size)
		random := rand.NewChaCha8([32]byte{})
		random.Read(data)
		whole := send(data)

		random.Read(data[size/2:])
		if took, want := send(data), whole*3/4; took > want {
			t.Errorf("a file with a new half took %v, want at most %v", took, want)
		}
	})
}
