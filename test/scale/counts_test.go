//go:build integration && unix

package scale

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"runtime/pprof"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
)

// Sizes of the headers on Ethernet with IPv4.
const (
	packetHeaderBytes  = 42
	segmentHeaderBytes = 66
)

// usage is the traffic of a host. Packets include the segments of streams, and bytes include headers.
type usage struct {
	packetsIn float64
	bytesIn   float64
	gossipIn  float64 // the part of bytesIn that came by UDP
	bytesOut  float64
	dials     float64
	accepts   float64
}

func usageOf(t memnet.Traffic) usage {
	return usage{
		packetsIn: float64(t.Received.Packets + t.Received.Segments),
		bytesIn:   udpBytes(t.Received) + tcpBytes(t.Received),
		gossipIn:  udpBytes(t.Received),
		bytesOut:  udpBytes(t.Sent) + tcpBytes(t.Sent),
		dials:     float64(t.Dials),
		accepts:   float64(t.Accepts),
	}
}

func udpBytes(f memnet.Flow) float64 { return float64(f.PacketBytes + f.Packets*packetHeaderBytes) }
func tcpBytes(f memnet.Flow) float64 { return float64(f.StreamBytes + f.Segments*segmentHeaderBytes) }

// add adds a multiple of another usage.
func (u *usage) add(other usage, factor float64) {
	u.packetsIn += factor * other.packetsIn
	u.bytesIn += factor * other.bytesIn
	u.gossipIn += factor * other.gossipIn
	u.bytesOut += factor * other.bytesOut
	u.dials += factor * other.dials
	u.accepts += factor * other.accepts
}

// counts are the costs of one phase. The usage of a group is the mean of its hosts that run at the end.
type counts struct {
	took      time.Duration // in simulated time
	processor time.Duration // real, of the whole process

	bystander usage
	worker    usage
	submitter usage

	warnings    map[string]int
	falseDeaths int
}

// count runs a phase.
func (p *pool) count(run func(*pool)) counts {
	before := make(map[*host]usage)
	for _, h := range p.hosts {
		before[h] = usageOf(p.network.Traffic(h.ip))
	}
	began := time.Now()
	processorBefore := processorTime()

	run(p)

	mean := func(hosts []*host) (u usage) {
		share := 1 / float64(len(hosts))
		for _, h := range hosts {
			u.add(usageOf(p.network.Traffic(h.ip)), share)
			u.add(before[h], -share)
		}
		return u
	}
	return counts{
		took:        time.Since(began),
		processor:   processorTime() - processorBefore,
		bystander:   mean(running(p.bystanders)),
		worker:      mean(running(p.workers)),
		submitter:   mean([]*host{p.submitter}),
		warnings:    p.warnings.take(),
		falseDeaths: p.views.takeFalseDeaths(),
	}
}

// bystanderRate returns the bytes that a bystander sent and received in a second.
func (c counts) bystanderRate() float64 {
	return (c.bystander.bytesIn + c.bystander.bytesOut) / c.took.Seconds()
}

// report logs the counts of a phase, and fails the test if a running host was declared dead.
func (p *pool) report(name string, c counts) {
	perHost := c.processor / time.Duration(len(p.hosts))
	text := fmt.Sprintf("%s: %v; %v of processor time for each host; %d MiB of live heap in all\n",
		name, c.took.Round(time.Millisecond), perHost.Round(100*time.Microsecond), liveHeapBytes()>>20)

	text += fmt.Sprintf("%-10s %11s %11s %11s %11s %9s %9s %8s %8s\n",
		"", "packets in", "bytes in", "by UDP", "bytes out", "in/s", "out/s", "dials", "accepts")
	text += c.bystander.row("bystander", c.took)
	text += c.worker.row("worker", c.took)
	text += c.submitter.row("submitter", c.took)

	for _, message := range slices.Sorted(maps.Keys(c.warnings)) {
		text += fmt.Sprintf("%d × %s\n", c.warnings[message], message)
	}
	p.t.Log(text)

	if c.falseDeaths > 0 {
		p.t.Errorf("%s: hosts reported a running agent as gone %d times, want 0", name, c.falseDeaths)
	}
}

func (u usage) row(name string, took time.Duration) string {
	return fmt.Sprintf("%-10s %11.0f %11.0f %11.0f %11.0f %9.0f %9.0f %8.1f %8.1f\n", name,
		u.packetsIn, u.bytesIn, u.gossipIn, u.bytesOut, u.bytesIn/took.Seconds(), u.bytesOut/took.Seconds(), u.dials, u.accepts)
}

// profileHeap writes a heap profile into dir.
func (p *pool) profileHeap(dir, phase string) {
	var profile bytes.Buffer
	runtime.GC() // a profile shows the heap of the last collection
	if err := pprof.WriteHeapProfile(&profile); err != nil {
		p.t.Fatal(err)
	}

	name := fmt.Sprintf("%d-%s.heap", len(p.hosts), strings.ReplaceAll(phase, " ", "-"))
	if err := os.WriteFile(filepath.Join(dir, name), profile.Bytes(), 0o644); err != nil {
		p.t.Fatal(err)
	}
}

// processorTime returns the processor time of this process.
func processorTime() time.Duration {
	var r syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &r) // fails only for invalid arguments
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// liveHeapBytes returns the size of the heap after the last collection.
func liveHeapBytes() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
