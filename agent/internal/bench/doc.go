// Package bench measures a pool for `scagent bench`: latency, throughput, payloads and fan-out.
//
// A benchmark submits ephemeral tasks through an agent's Go API, so its figures are what an
// embedding program would see. It first checks that there is a worker for each group of
// measurements (bench.go), and then reports each figure as soon as it is measured (measure.go).
package bench
