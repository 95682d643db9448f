package api

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/query"
)

// The groups of measurements in a benchmark, in the order in which they run. The comments list each
// group's metrics.
const (
	BenchLatency    = "latency"    // noop_latency_p50 and noop_latency_p99
	BenchThroughput = "throughput" // noop_throughput
	BenchCommand    = "command"    // command_throughput
	BenchPayload    = "payload"    // payload_in and payload_out
	BenchFanout     = "fanout"     // fanout_p50
)

// BenchGroups lists all groups of measurements, in the order in which they run.
var BenchGroups = []string{BenchLatency, BenchThroughput, BenchCommand, BenchPayload, BenchFanout}

// Limits and defaults of a BenchRequest.
const (
	MaxBenchN             = 1_000_000
	MaxBenchInflight      = 100_000
	MaxBenchSize          = 16 << 30
	DefaultBenchInflight  = 1000
	DefaultBenchSizeBytes = 64 << 20
)

// BenchRequest is the body of POST /v1/bench. Fields that are absent or 0 have their defaults.
type BenchRequest struct {
	Only []string `json:"only,omitempty"` // the groups to measure; default: all
	// N is the number of tasks in each measurement of functions and commands, and the number of
	// runs in the fan-out measurement. Default: as many as fit into a second or two, up to a cap
	// that depends on the measurement.
	N        int    `json:"n,omitempty"`
	Inflight int    `json:"inflight,omitempty"` // concurrent tasks when measuring throughput; default: 1000
	Size     int64  `json:"size,omitempty"`     // bytes of a payload; default: 64 MiB
	Where    string `json:"where,omitempty"`    // a query that selects the workers; default: all
}

// Figure is one measurement from a benchmark.
type Figure struct {
	Metric string  `json:"metric"`
	Value  float64 `json:"value"`
	Unit   string  `json:"unit"` // us, ms, tasks/s, or MB/s of 1,000,000 bytes
	N      int     `json:"n"`    // number of measured tasks, transfers or runs
}

// BenchLine is one line of the response to POST /v1/bench. It contains a measurement or, if it is
// the last line, the error that ended the benchmark.
type BenchLine struct {
	*Figure
	Error *Error `json:"error,omitempty"`
}

// Check returns an error for an invalid request.
func (r *BenchRequest) Check() error {
	for _, o := range r.Only {
		if !slices.Contains(BenchGroups, o) {
			return BadRequest("invalid value %.80q in only: expected any of %s", o, strings.Join(BenchGroups, ", "))
		}
	}

	switch {
	case r.N < 0 || r.N > MaxBenchN:
		return BadRequest("invalid n %d: expected 1 to %d, or 0 to measure for a second or two", r.N, MaxBenchN)
	case r.Inflight < 0 || r.Inflight > MaxBenchInflight:
		return BadRequest("invalid inflight %d: expected 1 to %d, or 0 for %d", r.Inflight, MaxBenchInflight, DefaultBenchInflight)
	case r.Size < 0 || r.Size > MaxBenchSize:
		return BadRequest("invalid size %d: expected 1 to %d bytes, or 0 for %d", r.Size, int64(MaxBenchSize), DefaultBenchSizeBytes)
	}

	if r.Where != "" {
		if _, err := query.Compile(r.Where); err != nil {
			return BadRequest("where: %v", err)
		}
	}
	return nil
}
