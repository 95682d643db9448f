package membership

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
)

// largePool returns the smallest pool that does not gossip figures, after the gossip of its start has ended.
func (l *lab) largePool() []*node {
	nodes := l.pool(smallPool+1, nil)
	time.Sleep(10 * time.Second)
	return nodes
}

// busyOf returns the busy slots of node number i, as n sees them.
func (n *node) busyOf(i int) int {
	m, _ := n.Member(testID(i))
	return m.Busy
}

func TestLargePoolDoesNotGossipFigures(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := newLab(t).largePool()

		const seconds = 20
		before := nodes[0].transport.packetsIn.Load()
		for second := range seconds {
			for _, n := range nodes[1:] {
				n.SetBusy(1 + second%4)
				n.SetLoad(Load{Average: float64(second)})
			}
			time.Sleep(time.Second)
		}

		// Probes need two packets a second.
		if got := nodes[0].transport.packetsIn.Load() - before; got > 4*seconds {
			t.Errorf("an idle node received %d packets in %d s, want only probes and acks", got, seconds)
		}
		within(t, time.Minute, "an ack brings the figures", func() bool {
			m, _ := nodes[0].Member(testID(1))
			return m.Busy == 4 && m.Load.Average == seconds-1
		})
	})
}

func TestAwaitFiguresGetsThoseOfAllWorkers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.largePool()
		l.net.SetDelay(time.Millisecond)

		load := Load{Average: 2.5, FreeMemory: 3 << 30, Others: 0.25}
		for i, n := range nodes {
			n.SetBusy(i)
			n.SetLoad(load)
		}

		began := time.Now()
		nodes[0].AwaitFigures(t.Context())
		if took := time.Since(began); took > 10*time.Millisecond {
			t.Errorf("AwaitFigures took %v, want a round trip", took)
		}
		for i, m := range nodes[0].Members() {
			if m.Busy != i || m.Load != load {
				t.Errorf("%s has %d busy slots and the load %+v, want %d and %+v", m.Name, m.Busy, m.Load, i, load)
			}
		}

		before := nodes[0].transport.packetsOut.Load()
		for range 100 {
			nodes[0].AwaitFigures(t.Context())
		}
		if sent := nodes[0].transport.packetsOut.Load() - before; sent >= smallPool {
			t.Errorf("further calls at once sent %d packets, want no survey", sent)
		}
	})
}

func TestSilentWorkerDelaysOnlyOneSurvey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.largePool()
		l.net.Cut(testIP(0), testIP(1))

		for _, limit := range []time.Duration{time.Second / 2, 10 * time.Millisecond} {
			began := time.Now()
			nodes[0].AwaitFigures(t.Context())
			if took := time.Since(began); took > limit {
				t.Errorf("AwaitFigures took %v, want at most %v", took, limit)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestSurveyRepeatsLostQuestion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.largePool()
		nodes[1].SetBusy(3)

		l.net.Cut(testIP(0), testIP(1))
		time.AfterFunc(surveyPatience/2, l.net.HealAll)
		nodes[0].AwaitFigures(t.Context())
		if got := nodes[0].busyOf(1); got != 3 {
			t.Errorf("busy slots = %d, want 3", got)
		}
	})
}

func TestNodeThatHasJustJoinedWaitsUntilWorkersKnowIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.largePool()
		for _, n := range nodes {
			n.SetBusy(1)
		}

		// Gossip about the new node reaches one worker late.
		for _, n := range nodes {
			l.net.CutOneWay(n.ip, testIP(1))
		}
		l.net.Cut(testIP(len(nodes)), testIP(1))
		time.AfterFunc(3*surveyPatience, l.net.HealAll)

		joiner := l.start(len(nodes), func(c *Config) { c.Seeds = []string{testIP(0)} })
		within(t, time.Minute, "it knows all members", func() bool { return len(joiner.Members()) > len(nodes) })
		time.AfterFunc(4*surveyPatience, func() { joiner.Join(t.Context(), testIP(1)) })

		joiner.AwaitFigures(t.Context())
		if got := joiner.busyOf(1); got != 1 {
			t.Errorf("busy slots = %d, want 1", got)
		}
	})
}

func TestPoolThatShrinksGossipsFiguresAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := newLab(t).largePool()
		nodes[1].SetBusy(3)
		nodes[0].AwaitFigures(t.Context())
		nodes[1].SetBusy(0) // as in its metadata

		nodes[smallPool].Leave(t.Context())
		within(t, time.Minute, "the pool is small", nodes[0].isSmall)
		within(t, time.Minute, "the answer is replaced", func() bool { return nodes[0].busyOf(1) == 0 })
	})
}

func TestNewestFiguresCount(t *testing.T) {
	t.Parallel()
	name := guard.Name(testID(1), "1")
	now := time.Now()
	r := newRoster(guard.Name(testID(0), "1"))
	r.markAlive(name, &meta{figuresVersion: 1}, now)

	r.acceptFigures(name, figures{version: 5, busy: 5}, now)
	r.acceptFigures(name, figures{version: 4, busy: 4}, now)
	r.update(name, &meta{figuresVersion: 3, busy: 3})
	if got := r.find(name).figures().busy; got != 5 {
		t.Errorf("busy slots after a late answer and late gossip = %d, want 5", got)
	}

	r.update(name, &meta{figuresVersion: 6, busy: 6})
	if got := r.find(name).figures().busy; got != 6 {
		t.Errorf("busy slots after newer gossip = %d, want 6", got)
	}
}

func TestMetadataHasVersionOfFiguresBesideAnyDocument(t *testing.T) {
	t.Parallel()
	for size := range 600 {
		m := meta{roles: 1, name: "n", version: "v", figuresVersion: 1 << 40, packed: make([]byte, size)}
		m.endpoints = append(m.endpoints, GossipAddr(testID(1)))

		got, err := decodeMeta(m.encode())
		if err != nil || got.figuresVersion != m.figuresVersion {
			t.Fatalf("with a document of %d bytes: decodeMeta = %+v, %v", size, got, err)
		}
	}
}

func FuzzDecodeFigures(f *testing.F) {
	f.Add(figures{version: math.MaxInt64, busy: 3, load: Load{Average: 1.5, FreeMemory: 1 << 30}}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		got, ok := decodeFigures(b)
		if !ok {
			return
		}
		if again, _ := decodeFigures(got.encode()); again != got {
			t.Errorf("%+v was encoded as %+v", got, again)
		}
	})
}

func TestBusyGPUsArriveInAnswersAcksAndMetadata(t *testing.T) {
	f := figures{version: 3, busy: 1, busyGPUs: 2}
	sent := census{versions: 0x01020304}
	ack := sent.encode([8]byte{1}, f)
	for name, b := range map[string][]byte{"answer": f.encode(), "ack": ack[censusBytes:]} {
		if got, ok := decodeFigures(b); !ok || got != f {
			t.Errorf("figures of the %s = %+v, %v, want %+v", name, got, ok, f)
		}
	}
	if got, _, _ := decodeCensus(ack); got != sent {
		t.Errorf("census of the ack = %+v, want %+v", got, sent)
	}

	idle := *goldenMetas()["digest.hex"]
	idle.figuresVersion = 3
	busy := idle
	busy.busyGPUs = 2
	if got, err := decodeMeta(busy.encode()); err != nil || got.busyGPUs != 2 {
		t.Errorf("decodeMeta = %+v, %v, want 2 busy GPUs", got, err)
	}
	if versionOf("n", busy) != versionOf("n", idle) {
		t.Error("the checksum of the metadata covers the busy GPUs, which older releases don't read")
	}
}
